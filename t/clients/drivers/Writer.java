// Stores rows with the function of the manual, once without a pool and once with HikariCP, and
// says what became of them.

import com.zaxxer.hikari.HikariDataSource;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.util.UUID;
import javax.sql.DataSource;
import org.postgresql.ds.PGSimpleDataSource;

public class Writer {
    // <the manual>

    static void say(String driver, String event, Object what) {
        System.out.println(driver + "\t" + event + "\t" + what);
    }

    static void write(String driver, DataSource source) {
        try {
            for (String code : new String[] {"57P01", "25006", "08006", "23514"}) {
                try {
                    store(source, UUID.randomUUID(), "refuse " + code + " " + driver);
                    say(driver, "stored", code);
                } catch (SQLException error) {
                    say(driver, "raised", code);
                }
            }
            UUID twice = UUID.randomUUID();
            store(source, twice, "twice");
            store(source, twice, "twice");
            say(driver, "stored", "twice");
            while (true) {
                UUID key = UUID.randomUUID();
                store(source, key, "row");
                say(driver, "row", key);
                Thread.sleep(30);
            }
        } catch (Exception error) {
            error.printStackTrace();
            System.exit(1);
        }
    }

    public static void main(String[] arguments) {
        PGSimpleDataSource source = new PGSimpleDataSource();

        source.setURL(SERVERS);
        new Thread(() -> write("JDBC", source)).start();
        new Thread(() -> write("HikariCP", pool())).start();
    }
}
