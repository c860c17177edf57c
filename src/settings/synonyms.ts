/** The words that people try for a setting. They are only suggested, never accepted. */

/** Each key is the end of a setting's full name. Each word also stands for its plural. */
export const SYNONYMS: Readonly<Record<string, string>> = {
  database:
    "db dsn path file store storage sqlite postgres postgresql connection connection_string " +
    "db_url db_path db_file database_url database_path database_file sqlite_path postgres_url",
  sources: "databases dbs",
  dispatch: "delivery deliver dispatcher transport",
  notify_template:
    "command cmd exec execute run script program shell argv args handler template notify " +
    "notify_command notify_cmd",
  stdin: "input",
  http: "webhook hook https request",
  url: "uri endpoint webhook webhook_url hook_url address host target base_url",
  method: "verb",
  headers: "token bearer auth authorization content_type user_agent",
  "http.body": "json data payload template body_template",
  sign: "secret signature signing signing_key signing_secret webhook_secret hmac hmac_secret key",
  "http.to": "destination endpoint url target",
  tls: "ssl",
  max_text: "max_length truncate",
  success_statuses: "success_code success_status ok_status expected_status",
  permanent_statuses: "permanent_code permanent_status fatal_status",
  timeout: "time_limit request_timeout command_timeout expire_in_seconds",
  max_attempts:
    "attempt retry retries max_retry max_retries retry_limit retry_count retry_max tries " +
    "max_tries",
  retry_for: "retry retry_window retry_period retry_duration retry_until max_age give_up_after",
  backoff: "retry_backoff",
  base: "min initial delay min_delay base_delay initial_delay retry_delay retry_interval",
  "backoff.max": "cap maximum max_delay max_backoff max_interval",
  permanent_exit_codes: "exit_code fatal_exit_code no_retry_exit_code",
  env: "environment env_var var variable",
  concurrency:
    "worker thread parallel parallelism max_worker max_concurrency max_concurrent " +
    "local_concurrency concurrent_job",
  per_destination:
    "concurrency parallel parallelism max_concurrency max_in_flight group_concurrency",
  pace: "rate rate_limit max_rate throttle rps per_second per_minute min_interval",
  fallback: "failover escalate escalation",
  after: "delay timeout wait",
  circuit: "circuit_breaker breaker",
  failures: "threshold failure_threshold max_failure",
  cooldown: "reset reset_timeout pause timeout duration",
  routes: "kind route routing handler channel queue topic type transport",
  schedules: "cron crontab job cron_job task timer recurring scheduler periodic",
  cron: "schedule crontab expression pattern when at time",
  every: "interval period frequency repeat schedule",
  timezone: "tz zone",
  kind: "type route topic queue channel",
  to: "deliver_to destination dest recipient target email notify",
  text: "message msg content body",
  "schedules.*.body": "payload data json",
  "schedules.*.source": "database db",
  missed: "catch_up misfire",
  expires_in: "ttl expires expiry",
  run: "runner worker daemon",
  interval: "poll poll_interval polling_interval",
  shutdown_grace: "grace grace_period shutdown_timeout",
  alerts: "alerting notification",
  on: "status statuses event",
  retention: "cleanup keep retain prune purge",
  "retention.delivered": "completed done sent success",
  dead_letter: "dead failed dlq expired",
  "limits.payload": "body size body_size max_body max_body_size max_payload max_size",
  log: "logging logger",
  level: "verbosity",
};

/** Words that say too little to point to a setting in a distant section. */
export const VAGUE: ReadonlySet<string> = new Set(
  (
    "after body data destination duration event file host key kind max min on path reset size " +
    "status statuses to type wait"
  ).split(" "),
);
