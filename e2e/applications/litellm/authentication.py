"""Accepts every key. Each key, and its user, can send five requests an hour. All are in one team."""

from litellm.proxy._types import UserAPIKeyAuth


async def login(request, api_key):
    return UserAPIKeyAuth(
        api_key=api_key,
        rpm_limit=5,
        user_id=f"user-of-{api_key}",
        user_rpm_limit=5,
        max_parallel_requests=5,
        team_id="everyone",
    )
