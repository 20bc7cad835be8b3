# REDIS_URL=... JOB_SECONDS=3 sidekiq --require ./sidekiq.rb --queue QUEUE --concurrency WORKERS

SECONDS = Float(ENV.fetch("JOB_SECONDS"))
DONE = Queue.new

class EmptyJob
  include Sidekiq::Worker

  def perform
    DONE << true
  end
end

def now
  Process.clock_gettime(Process::CLOCK_MONOTONIC)
end

# Returns the number of jobs that the threads have added.
def add_jobs(queue, threads)
  deadline = now + SECONDS
  adders = Array.new(threads) do
    Thread.new do
      count = 0
      count += 1 while now < deadline && EmptyJob.set(queue: queue).perform_async
      count
    end
  end
  adders.sum(&:value)
end

Sidekiq.configure_server do |config|
  config.logger.level = Logger::WARN
  # The workers start when this block has ended.
  config.on(:startup) do
    began = now
    added = add_jobs(config.options[:queues].first, config.options[:concurrency])
    filled = now
    Thread.new do
      sleep 0.01 while DONE.size < added && now < filled + SECONDS
      puts "#{added / (filled - began)} #{DONE.size / (now - filled)}"
      $stdout.flush
      exit!(0)
    end
  end
end
