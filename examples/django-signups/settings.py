# These two settings add Headrace to a project.
INSTALLED_APPS = ["django.contrib.auth", "django.contrib.contenttypes", "headrace.django"]
TASKS = {"default": {"BACKEND": "headrace.django.Backend"}}

# Every Django project has settings like these.
ALLOWED_HOSTS = ["127.0.0.1"]
ROOT_URLCONF = "signups"
SECRET_KEY = "only for this example"
DATABASES = {
    "default": {
        "ENGINE": "django.db.backends.sqlite3",
        "NAME": "signups.db",
        "OPTIONS": {"transaction_mode": "IMMEDIATE"},
    }
}
