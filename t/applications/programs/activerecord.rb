# Rails's ActiveRecord, with migrations and its cache of prepared statements.  See ../README.md.
require 'logger'
require 'active_record'

CLIENTS = 4
ROUNDS = 20

class Item < ActiveRecord::Base; end
class Order < ActiveRecord::Base; end

def connect
  ActiveRecord::Base.establish_connection(adapter: 'postgresql', **ENV['CONNINFO'].scan(/(\w+)=(\S+)/).to_h)
end

def concurrently(&work)
  Array.new(CLIENTS) { |client| Thread.new(client, &work) }.map(&:value)
end

# The migration starts a second deployment, which must find the lock taken.
def migrate
  arguments = ActiveRecord::VERSION::MAJOR < 7 ? [ActiveRecord::SchemaMigration] : []
  ActiveRecord::MigrationContext.new("#{__dir__}/migrations", *arguments).migrate
rescue ActiveRecord::ConcurrentMigrationError => e
  warn e.message
end

def count_found(name, id)
  found = concurrently do
    Item.connection_pool.with_connection { ROUNDS.times.count { Item.transaction { Item.find(id).id == id } } }
  end
  puts "#{name}: #{found.sum} of #{CLIENTS * ROUNDS}"
end

# Adds a column, and restarts the application after a pause.  The manual allows transaction mode five seconds.
def new_column(pause = 5)
  id = Item.create!(amount: 0).id
  count_found('finds before add_column', id)
  Item.connection.add_column :items, :note, :text
  ActiveRecord::Base.remove_connection
  sleep pause
  connect
  count_found('finds after add_column', id)
end

def check
  item = Item.create!(amount: 0)
  migrate
  puts "runs of a migration: #{item.reload.amount} of 1"
  new_column(0)
end

def serve
  concurrently do |client|
    0.step do |number|
      sleep 0.1
      Order.connection_pool.with_connection { Order.create!(name: "#{client}-#{number}") }
      print "ok #{client}-#{number}\n"
    rescue ActiveRecord::ActiveRecordError, PG::Error => e
      print "error #{client}-#{number} #{e.message}\n"
    end
  end
end

$stdout.sync = true
ActiveRecord::Migration.verbose = false
connect
send(ARGV.fetch(0))
