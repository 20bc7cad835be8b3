"""Programs that were written for Redis do all their work, while one of three peers is killed."""

import importlib.util
import os
import shutil
import subprocess
import sys
import unittest

import npm_packages

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "../process"))
from cluster import BUILD, PATIENCE  # noqa: E402
from redis_cluster import RedisCluster  # noqa: E402

PROGRAMS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "programs")
os.environ["COTERIE_TEST_PATIENCE"] = str(PATIENCE)  # for the programs


def needs(is_there, name):
    return unittest.skipUnless(is_there, f"{name} is missing; `tests/setup full` installs it")


class Programs(unittest.TestCase):
    def survives_a_kill(self, *command, directory=PROGRAMS):
        """The program uses the first peer, in a database with the default layout."""
        with RedisCluster() as cluster:
            cluster.start()
            with subprocess.Popen([*command, str(cluster.redis_ports[0])], cwd=directory, text=True,
                                  stdin=subprocess.PIPE, stdout=subprocess.PIPE) as program:
                try:
                    self.assertEqual(program.stdout.readline(), "midway\n")
                    cluster.peers[1].kill()
                    self.assertEqual(program.communicate("killed\n", 2 * PATIENCE)[0], "done\n")
                    self.assertEqual(program.returncode, 0)
                finally:
                    program.terminate()

    @needs(importlib.util.find_spec("celery"), "python3-celery")
    def test_celery(self):
        self.survives_a_kill(sys.executable, "-B", "celery_tasks.py")

    @needs(importlib.util.find_spec("rq"), "python3-rq")
    def test_rq(self):
        self.survives_a_kill(sys.executable, "-B", "rq_queue.py")

    @needs(importlib.util.find_spec("django_redis"), "python3-django-redis")
    def test_django(self):
        self.survives_a_kill(sys.executable, "-B", "django_site.py")

    @needs(shutil.which("sidekiq"), "ruby-sidekiq")
    def test_sidekiq(self):
        self.survives_a_kill("ruby", "sidekiq_workers.rb")

    @needs(shutil.which("npm"), "npm")
    def test_bullmq(self):
        self.survives_a_kill("node", "bullmq_flows.js",
                             directory=npm_packages.install(BUILD, "programs"))


if __name__ == "__main__":
    unittest.main()
