// Inserts rows with JDBC's defaults, and keeps a record as bench/writer.c does.
//
// JdbcWriter.java --output FILE --prefix TEXT HOST PORT PREPARES

import java.io.FileWriter;
import java.io.PrintWriter;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.SQLException;

public class JdbcWriter {
    public static void main(String[] arguments) throws Exception {
        PrintWriter record = new PrintWriter(new FileWriter(arguments[1]), true);
        String url = "jdbc:postgresql://" + arguments[4] + ":" + arguments[5] + "/postgres"
            + (arguments[6].equals("0") ? "?prepareThreshold=0" : "");
        Connection connection = null;

        for (long number = 0; ; number++) {
            String name = arguments[3] + "-" + number;
            String outcome = "ack";
            String state = "00000";
            long start = System.currentTimeMillis() * 1000;

            try {
                if (connection == null || connection.isClosed()) {
                    connection = DriverManager.getConnection(url, "client", "client");
                }
                try (PreparedStatement insert = connection.prepareStatement("INSERT INTO writes VALUES (?, 0)")) {
                    insert.setString(1, name);
                    insert.executeUpdate();
                }
            } catch (SQLException error) {
                outcome = "unknown";
                state = error.getSQLState();
            }
            record.println(outcome + " sql " + name + " 0 " + start + " " + System.currentTimeMillis() * 1000 + " 0 " + state);
            Thread.sleep(5);
        }
    }
}
