# Stores rows with the function of the manual, and says what became of them.

# <the manual>

import sys
import uuid

DRIVER = sys.argv[1]


def say(event, what):
    print(DRIVER, event, what, sep="\t", flush=True)


for code in "57P01", "25006", "08006", "23514":
    try:
        store(str(uuid.uuid4()), f"refuse {code} {DRIVER}")
        say("stored", code)
    except Exception:
        say("raised", code)
key = str(uuid.uuid4())
store(key, "twice")
store(key, "twice")
say("stored", "twice")
while True:
    key = str(uuid.uuid4())
    store(key, "row")
    say("row", key)
    time.sleep(0.03)
