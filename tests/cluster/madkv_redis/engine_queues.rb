# Sidekiq with its default settings; the command line is that of engine_queues.js. The jobs of the program "slow" take time.
require "sidekiq"

Redis.silence_deprecations = true

class Job
  include Sidekiq::Worker

  def perform(number, seconds)
    sleep seconds
    $stdout.syswrite("#{number}\n")
  end
end

unless Sidekiq.server?
  program, task, port, first, last = ARGV
  ENV["REDIS_URL"] = "redis://127.0.0.1:#{port}/0"
  exec("sidekiq", "--require", __FILE__) if task == "work"
  (first.to_i...last.to_i).each { |number| Job.perform_async(number, program == "slow" ? 0.1 : 0) }
end
