"""Django, whose forms read their choices through a held cursor.  See ../README.md."""

import os
import sys

import django
from django import db, forms
from django.apps import apps
from django.conf import settings
from django.core import management, signals

import clients


def has_all_choices(client: int) -> bool:
    permissions = apps.get_model("auth", "Permission").objects.select_related()
    field = forms.ModelChoiceField(permissions, empty_label=None)
    return 0 < sum(1 for _ in field.choices) == permissions.count()


def store(client: int, name: str) -> None:
    """Handles one request.  By default, Django closes its connection afterwards."""
    signals.request_started.send(None)
    try:
        db.connection.cursor().execute("INSERT INTO orders VALUES (%s)", [name])
    finally:
        signals.request_finished.send(None)


options = dict(word.split("=", 1) for word in os.environ["CONNINFO"].split())
database = {"ENGINE": "django.db.backends.postgresql", "NAME": options.pop("dbname"), "OPTIONS": options}
settings.configure(DATABASES={"default": database},
                   INSTALLED_APPS=["django.contrib.auth", "django.contrib.contenttypes"])
django.setup()
if sys.argv[1] == "serve":
    clients.serve(store)
else:
    management.call_command("migrate", verbosity=0)
    clients.count_right("choices of a form", has_all_choices)
