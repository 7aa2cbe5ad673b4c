# A migration without a transaction, which only Rails's advisory lock keeps from running twice.
class Credit < ActiveRecord::Migration[6.1]
  disable_ddl_transaction!

  def up
    execute 'UPDATE items SET amount = amount + 1'
    system(RbConfig.ruby, $PROGRAM_NAME, 'migrate', exception: true) unless ARGV == ['migrate']
  end
end
