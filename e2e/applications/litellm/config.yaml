# A proxy with one model, which always gives the same answer. REDIS_URL is in the environment.
model_list:
  - model_name: parrot
    litellm_params:
      model: openai/parrot
      api_key: none
      mock_response: Hello!
litellm_settings:
  cache: true
  cache_params:
    type: redis
    # By default, each key has its own cache. The test asks with several keys.
    exact_cache_scope: team
general_settings:
  custom_auth: authentication.login
  # Without this, a limit without a database would hold for one process.
  fail_closed_rate_limit_enforcement: true
