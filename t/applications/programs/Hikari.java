// HikariCP on the JDBC driver, which prepares a statement on the server from its fifth use.  See ../README.md.

import com.zaxxer.hikari.HikariDataSource;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;

public class Hikari {
    static final int CLIENTS = 4;
    static final int ROUNDS = 50;
    static final HikariDataSource pool = new HikariDataSource();

    /** Returns how many transactions see the schema that their client has chosen. */
    static int check(int client) throws SQLException {
        int right = 0;
        for (int round = 0; round < ROUNDS; round++) {
            try (var connection = pool.getConnection();
                 var insert = connection.prepareStatement("INSERT INTO public.items (amount) VALUES (?) RETURNING amount, current_schema")) {
                connection.setSchema("tenant" + client);
                connection.setAutoCommit(false);
                insert.setInt(1, round);
                var row = insert.executeQuery();
                if (row.next() && row.getInt(1) == round && row.getString(2).equals("tenant" + client))
                    right++;
                connection.commit();
            }
        }
        return right;
    }

    static int serve(int client) throws InterruptedException {
        for (int number = 0; ; number++) {
            String name = client + "-" + number;
            try (var connection = pool.getConnection(); var insert = connection.prepareStatement("INSERT INTO orders VALUES (?)")) {
                insert.setString(1, name);
                insert.executeUpdate();
                System.out.println("ok " + name);
            } catch (SQLException error) {
                System.out.println("error " + name + " " + error.getSQLState() + " " + error.getMessage());
            }
            Thread.sleep(100);
        }
    }

    public static void main(String[] arguments) throws Exception {
        var clients = new ArrayList<Callable<Integer>>();
        var threads = Executors.newCachedThreadPool();
        int right = 0;

        pool.setJdbcUrl("jdbc:" + System.getenv("DATABASE_URL") + "&tcpKeepAlive=true&socketTimeout=10");
        for (int i = 0; i < CLIENTS; i++) {
            int client = i;
            clients.add(() -> arguments[0].equals("serve") ? serve(client) : check(client));
        }
        var results = threads.invokeAll(clients);
        threads.shutdown();
        for (var result : results)
            right += result.get();
        System.out.println("transactions: " + right + " of " + CLIENTS * ROUNDS);
    }
}
