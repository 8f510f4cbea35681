# A script for cron or any other scheduler. It exits when the job is on disk.
from disk_usage import measure

measure.enqueue("/usr/share/common-licenses")
