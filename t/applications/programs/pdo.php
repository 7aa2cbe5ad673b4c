<?php
// PHP's PDO, which before PHP 8.4 frees a statement with DEALLOCATE and ignores the result.  See ../README.md.

const CLIENTS = 4;
const ROUNDS = 50;

function connect(): PDO
{
    return new PDO('pgsql:' . getenv('CONNINFO'));
}

// Runs each client in a process of its own, and returns the sum of their exit codes.
function concurrently(callable $work): int
{
    for ($client = 0; $client < CLIENTS; $client++) {
        if (pcntl_fork() === 0) {
            exit($work($client));
        }
    }
    for ($sum = 0; pcntl_wait($status) > 0;) {
        $sum += pcntl_wexitstatus($status);
    }
    return $sum;
}

function count_right(string $name, callable $attempt): void
{
    $right = concurrently(function (int $client) use ($attempt): int {
        $right = 0;
        try {
            for ($db = connect(), $round = 0; $round < ROUNDS; $round++) {
                $right += $attempt($db, $client * ROUNDS + $round);
            }
        } catch (PDOException $error) {
            error_log($error->getMessage());
        }
        return $right;
    });
    printf("%s: %d of %d\n", $name, $right, CLIENTS * ROUNDS);
}

function commits(): void
{
    count_right('acknowledged commits', function (PDO $db, int $amount): bool {
        $db->beginTransaction();
        $db->prepare('INSERT INTO items (amount) VALUES (?)')->execute([$amount]);
        return $db->commit();
    });
    printf("stored commits: %d of %d\n", connect()->query('SELECT count(*) FROM items')->fetchColumn(), CLIENTS * ROUNDS);
}

function check(): void
{
    commits();
    count_right('lastInsertId', function (PDO $db, int $amount): bool {
        $db->exec("INSERT INTO items (amount) VALUES ($amount)");
        return $db->query('SELECT amount FROM items WHERE id = ' . $db->lastInsertId())->fetchColumn() === $amount;
    });
}

// Each request has a connection of its own, as in a web server.
function serve(): void
{
    concurrently(function (int $client): int {
        for ($number = 0;; $number++, usleep(100000)) {
            try {
                connect()->prepare('INSERT INTO orders VALUES (?)')->execute(["$client-$number"]);
                echo "ok $client-$number\n";
            } catch (PDOException $error) {
                echo "error $client-$number {$error->getMessage()}\n";
            }
        }
    });
}

$argv[1]();
