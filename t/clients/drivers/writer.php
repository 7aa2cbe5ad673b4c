<?php
// Stores rows with the function of the manual, and says what became of them.

// <the manual>

$driver = $argv[1];

function say(string $event, string $what): void
{
    global $driver;
    echo "$driver\t$event\t$what\n";
}

function key_of_row(): string
{
    return vsprintf('%s%s-%s-%s-%s-%s%s%s', str_split(bin2hex(random_bytes(16)), 4));
}

foreach (['57P01', '25006', '08006', '23514'] as $code) {
    try {
        store(key_of_row(), "refuse $code $driver");
        say('stored', $code);
    } catch (Exception $error) {
        say('raised', $code);
    }
}
$key = key_of_row();
store($key, 'twice');
store($key, 'twice');
say('stored', 'twice');
while (true) {
    $key = key_of_row();
    store($key, 'row');
    say('row', $key);
    usleep(30000);
}
