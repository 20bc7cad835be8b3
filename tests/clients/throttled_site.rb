# A site behind Rack::Attack, which allows ten requests for each address: throttled_site.rb PORT DB
# It reads addresses, one on each line, and prints the status of a request from each.
require "rack"
require "rack/attack"
require "redis"

Rack::Attack.cache.store = Redis.new(port: Integer(ARGV[0]), db: Integer(ARGV[1]),
                                     timeout: Integer(ENV.fetch("COTERIE_TEST_PATIENCE")))
# The period is so long that it does not end during a test.
Rack::Attack.throttle("requests", limit: 10, period: 10**9, &:ip)
site = Rack::MockRequest.new(Rack::Attack.new(->(_) { [200, {}, ["welcome"]] }))

$stdout.sync = true
$stdin.each_line { |address| puts site.get("/", "REMOTE_ADDR" => address.strip).status }
