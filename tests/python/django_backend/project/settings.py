"""The settings of the test project. A test adds its own through the environment."""

import json
import os

SECRET_KEY = "test"
INSTALLED_APPS = ["headrace.django", "shop"]
ROOT_URLCONF = "shop.urls"
TIME_ZONE = "Europe/Berlin"
globals().update(json.loads(os.environ["SITE_SETTINGS"]))
