"""A job for Spark Structured Streaming. It computes the windows of live-analysis's LOAD_QUERY.

    coterie changes --bucket samples --to feed --file-every 1s --follow &
    spark-submit --properties-file examples/spark-local.conf examples/spark_job.py feed checkpoint

An event that comes again counts once. After a crash, Spark repeats its last batch, and the job
overwrites the same records. `coterie` must be on the driver's PATH. It finds the cluster as usual,
for example through COTERIE_PROFILE.

The job suits records that are written once. It does not handle:
- Changes and deletes. The first value of a record counts, also after a gap or after its expiry.
- Late events. Spark may drop a sample that is LATE_S older than the newest one that it has seen.
  So one sample with a time far in the future stops the results.
- Bad values. The job leaves out a value that is no JSON or has no whole number `time_ms`, without
  a message.
- Large results. All changed rows pass through the driver.
- Old files. They stay in the folder, unless you set the option `cleanSource` of the file source.
"""
# pyspark is optional, so mypy may not find it.
# mypy: disable-error-code="import"

import argparse
import json
import shutil
import subprocess
import time

from pyspark.sql import DataFrame, SparkSession, functions as f

WINDOW_S = 2
LATE_S = 600
RESULTS_LIVE_S = 600
EVENT = "key STRING, sort_key STRING, values ARRAY<STRUCT<value: STRING>>"
SAMPLE = "time_ms LONG, cpu_percent DOUBLE, nodes_mib LONG"


def windows_of(events: DataFrame) -> DataFrame:
    # Deletes and the markers of gaps have no value, so they get no time.
    sample = f.from_json(f.get("values", 0)["value"], SAMPLE)
    samples = (events
               .select("key", "sort_key", sample.alias("s"))
               .select("key", "sort_key", "s.*", f.timestamp_millis("s.time_ms").alias("at"))
               .where("at IS NOT NULL"))
    # With `at` among the columns, Spark forgets the records that are older than the watermark.
    unique = samples.withWatermark("at", f"{LATE_S} seconds").dropDuplicates(
        ["key", "sort_key", "at"])
    return (unique
            .groupBy(f.window("at", f"{WINDOW_S} seconds"), f.col("key").alias("host"))
            .agg(f.count("*").alias("samples"), f.avg("cpu_percent").alias("cpu_percent"),
                 f.max("nodes_mib").alias("nodes_mib"))
            .select(f.unix_seconds("window.start").alias("time"),
                    "host", "samples", "cpu_percent", "nodes_mib"))


def store(rows: DataFrame, bucket: str, key: str) -> None:
    """Writes records like those of `coterie analyze --into`. A failure ends the job."""
    expires_ms = int(time.time() + RESULTS_LIVE_S) * 1000
    lines = "".join(json.dumps({"key": key, "sort_key": f"{row.time}/{row.host}",
                                "value": json.dumps(row.asDict(), separators=(",", ":")),
                                "expires_ms": expires_ms}) + "\n" for row in rows.collect())
    if lines:
        subprocess.run(["coterie", "import", "--bucket", bucket, "--format", "jsonl",
                        "--overwrite"], input=lines, text=True, check=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("feed", help="the folder that `coterie changes --to` fills")
    parser.add_argument("checkpoint", help="the folder where Spark keeps its position and state")
    parser.add_argument("--into", default="results", help="the bucket of the results (results)")
    parser.add_argument("--key", default="spark", help="their partition key (spark)")
    parser.add_argument("--once", action="store_true", help="end after the present files")
    options = parser.parse_args()
    if not shutil.which("coterie"):
        parser.error("coterie is not on the PATH")

    spark = SparkSession.builder.appName("coterie-live-analysis").getOrCreate()
    writer = (windows_of(spark.readStream.schema(EVENT).json(options.feed))
              .writeStream.outputMode("update").option("checkpointLocation", options.checkpoint)
              .foreachBatch(lambda rows, _: store(rows, options.into, options.key)))
    if options.once:
        writer = writer.trigger(availableNow=True)
    writer.start().awaitTermination()


if __name__ == "__main__":
    main()
