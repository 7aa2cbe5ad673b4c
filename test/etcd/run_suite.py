"""Runs the tests that Debian ships with a client of etcd, against 127.0.0.1:2379.

    run_suite.py etcd3gw|tooz FILE

FILE gets a line for each test: its name, and passed, failed or skipped.  The tests of etcd3gw have
the address built in, so run this program only in a network namespace of its own.
"""

import functools
import os
import sys
import unittest

import etcd3gw

SUITES = {
    "etcd3gw": ["etcd3gw.tests.test_etcd3gw.TestEtcd3Gateway"],
    "tooz": ["tooz.tests.test_coordination.TestAPI", "tooz.tests.test_partitioner.TestPartitioner"],
}

# These two say nothing about a server.  One asks a mock, and the other a closed port.
NOT_RUN = {"test_watch_unicode", "test_connection_error_bad_host"}


def fit_packages_together():
    """Debian 12's packages do not work with each other, whichever server answers.

    etcd3gw 2.0 asks for /v3alpha/, which etcd 3.4 no longer serves.  tooz 3.1 passes an api_path to
    etcd3gw.client(), which does not take one.
    """
    client = etcd3gw.Etcd3Client
    client.__init__ = functools.partialmethod(client.__init__, host="127.0.0.1", api_path="/v3/")
    etcd3gw.client = client
    os.environ["TOOZ_TEST_URL"] = "etcd3+http://127.0.0.1:2379?api_version=v3"


def run(test):
    result = unittest.TestResult()
    unittest.TestSuite([test]).run(result)
    for _, text in result.errors + result.failures + result.skipped:
        print(f"{test.id()}: {text}", flush=True)
    if not result.wasSuccessful() or result.expectedFailures:
        return "failed"
    return "skipped" if result.skipped else "passed"


def main(suite, file):
    fit_packages_together()
    with open(file, "w", buffering=1) as outcomes:
        for case in SUITES[suite]:
            for test in unittest.defaultTestLoader.loadTestsFromName(case):
                name = test.id().split(".")[-1]
                if name not in NOT_RUN:
                    print(f"{suite}.{name}", run(test), file=outcomes)


if __name__ == "__main__":
    main(*sys.argv[1:])
