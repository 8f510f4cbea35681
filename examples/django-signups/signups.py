# A sign-up that creates a user and enqueues a welcome in one transaction, and a nightly job.
# mypy: disable-error-code="import-untyped"
from django.contrib.auth.models import User
from django.db import transaction
from django.http import HttpRequest, JsonResponse
from django.urls import path
from django_tasks import task  # On Django 6: from django.tasks import task
from headrace.django import task_options


@task
def welcome(user: int) -> str:
    return f"Welcome, {User.objects.get(pk=user).username}!"


@task_options(schedule="0 3 * * *")
@task
def delete_inactive_users() -> None:
    User.objects.filter(is_active=False).delete()


def sign_up(request: HttpRequest) -> JsonResponse:
    user = User.objects.create_user(request.POST["name"])
    return JsonResponse({"job": welcome.enqueue(user.pk).id})


# With the transaction, a crash leaves both the user and the job, or neither.
urlpatterns = [path("users", transaction.atomic(sign_up))]
