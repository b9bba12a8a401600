# Sidekiq; the command line is that of engine_queues.js.
require "sidekiq"

Redis.silence_deprecations = true

class Job
  include Sidekiq::Worker

  def perform(number)
    $stdout.syswrite("#{number}\n")
  end
end

unless Sidekiq.server?
  _, task, port, first, last = ARGV
  ENV["REDIS_URL"] = "redis://127.0.0.1:#{port}/0"
  exec("sidekiq", "--require", __FILE__, "--concurrency", "3") if task == "work"
  Sidekiq.redis = {network_timeout: 60}
  (first.to_i...last.to_i).each { |number| Job.perform_async(number) }
end
Sidekiq.configure_server { |config| config.redis = {network_timeout: 60} }
