# The jobs of an application with Sidekiq. `sidekiq -r ./jobs.rb` runs them, and prints what is done.
require "sidekiq"
require "sidekiq/api"
require "set"

$stdout.sync = true
# Without this option, a worker waits ten more seconds before it first looks for due jobs.
Sidekiq.options[:poll_interval_average] = 1 if Sidekiq.server?

class Job
  include Sidekiq::Worker

  FAILED = Set.new

  # Sidekiq would replace 0 with its default of 15 seconds.
  sidekiq_retry_in { 1 }

  def perform(name)
    raise "fails once" if name.start_with?("failing") && FAILED.add?(name)
    puts "done #{name}"
  end
end

# Adds jobs of each kind until the key `stop` exists, and prints their number.
if ARGV[0] == "add"
  count = 0
  until Sidekiq.redis { |redis| redis.get("stop") }
    name = "#{ARGV[1]}#{count}"
    Job.perform_async("ordinary-#{name}")
    Job.set(queue: "critical").perform_async("critical-#{name}")
    Job.perform_in(1, "delayed-#{name}")
    Job.perform_async("failing-#{name}") if count % 10 == 0
    count += 1
    puts "#{count} of each"
    sleep 0.2
  end
  puts "added #{count}"
end
