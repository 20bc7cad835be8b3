"""Runs the tests of each class at the same time. This suits tests that mostly wait."""

import concurrent.futures
import unittest

THREADS = 4


class Suite(unittest.TestSuite):
    def run(self, result, debug=False):
        tests = list(self)
        if len(tests) < 2 or not isinstance(tests[0], unittest.TestCase):
            return super().run(result, debug)

        def run_all(result):
            with concurrent.futures.ThreadPoolExecutor(THREADS) as pool:
                list(pool.map(lambda test: test.run(result), tests))

        # One object of the class stands for all, so unittest still sets the class up.
        whole = type(tests[0])()
        whole.run = run_all
        return unittest.TestSuite([whole]).run(result, debug)


def main():
    loader = unittest.TestLoader()
    loader.suiteClass = Suite
    unittest.main(testLoader=loader, verbosity=2)
