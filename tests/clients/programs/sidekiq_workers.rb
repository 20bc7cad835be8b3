# Sidekiq with two queues: ruby sidekiq_workers.rb PORT

IS_CLIENT = $PROGRAM_NAME == __FILE__
ENV["REDIS_URL"] = "redis://127.0.0.1:#{ARGV[0]}" if IS_CLIENT
PATIENCE = Integer(ENV.fetch("COTERIE_TEST_PATIENCE")) # seconds

require "sidekiq"
require "sidekiq/api"

Redis.silence_deprecations = true if Redis.respond_to?(:silence_deprecations=)
Sidekiq.configure_server do |config|
  config.logger.level = Logger::ERROR
  # By default, delayed jobs are first looked for after 10 seconds or more.
  config.options[:poll_interval_average] = 0.2
  config.on(:startup) { Sidekiq::Scheduled::Poller.define_method(:initial_wait) {} }
end

class Record
  include Sidekiq::Worker
  sidekiq_retry_in { 3600 }

  def perform(number)
    raise "this failure is planned" if number.zero? && Sidekiq.redis { |db| db.incr("tries") } == 1

    Sidekiq.redis { |db| db.rpush("recorded", number) }
  end
end

def recorded
  Sidekiq.redis { |db| db.lrange("recorded", 0, -1) }.map(&:to_i).sort
end

def wait_until(what)
  deadline = Time.now + PATIENCE
  until yield
    abort "not seen within #{PATIENCE} s: #{what}" if Time.now > deadline
    sleep 0.05
  end
end

def add(numbers)
  numbers.each { |number| Record.set(queue: number.even? ? "even" : "odd").perform_async(number) }
end

def work
  add(0...200)
  wait_until("the first jobs") { recorded.size >= 20 }
  puts "midway"
  $stdout.flush
  $stdin.gets
  Record.set(queue: "even").perform_in(0.3, 200)
  add(201...300)
  wait_until("the failed job") { Sidekiq::RetrySet.new.size == 1 }
  Sidekiq::RetrySet.new.retry_all # as the button of the dashboard does
  wait_until("all jobs") { recorded.size >= 300 }
  abort "these jobs ran: #{recorded}" unless recorded == (0...300).to_a
  stats = Sidekiq::Stats.new
  found = [stats.enqueued, stats.scheduled_size, stats.retry_size, stats.processes_size]
  abort "the dashboard shows #{found}" unless found == [0, 0, 0, 1]
  puts "done"
end

if IS_CLIENT
  server = spawn("sidekiq", "--require", File.expand_path(__FILE__), "--queue", "even,1",
                 "--queue", "odd,1", in: :close, out: :err)
  begin
    work
  ensure
    Process.kill("KILL", server)
    Process.wait(server)
  end
end
