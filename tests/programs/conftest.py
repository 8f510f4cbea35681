import sys
from pathlib import Path

sys.path.append(str(Path(__file__).parents[1] / "python" / "support"))

from processes import isolate_environment

isolate_environment()
