"""Lua scripts for which Coterie and redis-server must give the same answer, or both an error."""

VALUES = """0 1 -1 127 128 -32 -33 -128 -129 255 256 65535 65536 -32768 -32769 2^32-1 2^32 -2^31
-2^31-1 2^53 -2^63 2^64 0.5 0.1 1e300 1/0 true false nil '' ('x'):rep(31) ('x'):rep(32)
('x'):rep(256) ('x'):rep(65536) {} {1,{2,'a'}} {a={b=1}} {[2]=1} {[1.5]=1} {[0]=1} type
{('x'):rep(16):byte(1,16)} {('x'):rep(15):byte(1,15)}""".split()
FORMATS = ("b", "B", ">h", "<H", ">i3", "I3", ">l", "L", "T", "f", ">d", "!4bi", "!bxd", "i16",
           "!3b", "i33", "bb b")

SCRIPTS = [
    *(f"return cmsgpack.pack({value})" for value in VALUES),
    *(f"return cmsgpack.pack(cmsgpack.unpack(cmsgpack.pack({value}, 7)))" for value in VALUES),
    "local t = {} t[1] = t return cmsgpack.pack(t)",
    "return cmsgpack.pack()",
    r"return {cmsgpack.unpack('\146\1')}",
    r"return {cmsgpack.unpack('\193')}",
    r"return {cmsgpack.unpack('\221\255\255\255\255')}",
    r"return {cmsgpack.unpack('\129\192\1')}",
    *(f"return {{cmsgpack.unpack_one(cmsgpack.pack('ab', 300, 5), {at})}}" for at in (0, 3, 6, 9)),
    *(f"return {{cmsgpack.unpack_limit(cmsgpack.pack(1, 2, 3), {most}, 1)}}" for most in (0, 1, 5)),
    *(f"return struct.size('{form}')" for form in (*FORMATS, "c7", "s", "c0")),
    *(f"local packed = struct.pack('{form}', {number}, 2, 3) "
      f"return {{packed, {{struct.unpack('{form}', packed)}}}}"
      for form in FORMATS for number in (1, -2, 200, 70000.5)),
    "return {struct.unpack('Bc0sc2', struct.pack('Bc0sc2', 3, 'abc', 'de', 'fgh'))}",
    "return {struct.unpack('B', 'abc', 3)}",
    "return {struct.unpack('B', 'abc', 4)}",
    "return {struct.unpack('s', 'abc')}",
    "return {struct.unpack('c0', 'abc')}",
    "return struct.pack('c5', 'abc')",
    "return struct.pack('q', 1)",
    "return {{big_number='123'}, {verbatim_string={format='md', string='a b'}}, {double=1.5}}",
    "return {verbatim_string={format='txt'}, 1}",
    "return {redis.call('ping'), redis.call('echo', 'a')}",
    "return {redis.REPL_ALL, redis.LOG_WARNING, redis.REDIS_VERSION:sub(1, 2)}",
    "redis.set_repl(redis.REPL_ALL) return redis.acl_check_cmd('get', 'a')",
    "return redis.acl_check_cmd('get')",
    "local t = {} for i = 1, 100000 do t[i] = i end "
    "for i = 1, 250000 do string.sub('abc', 2) end return 1",
    "local t = {} for i = 1, 100000 do t[i] = i end local s = 0 "
    "for i = 1, #t do s = s + t[i] end return s",
    *(line + "\nreturn 1" for line in (
        "#!lua", "#!lua flags=", "#!lua flags=allow-oom,no-writes", "#!lua flags=no-write",
        "#!lua name=a", "#!lua\tflags=no-writes\r", "#!js")),
    "#!lua",
]

BODY = "function() return 1 end"
LIBRARIES = [
    "x", "#!lua", "#!lua\n", "#!js name=a\n", "#!LUA name=a-b\n", "#!lua name=a name=b\n",
    "#!lua name=a x=1\n", "#!lua name=a\n", "#!lua name=a\nx x",
    *(f"#!lua name=a\nredis.register_function{arguments}" for arguments in (
        "()", "('a')", "('a', 1)", "({}, 1)", f"('a-', {BODY})", "{function_name='a'}",
        f"{{callback={BODY}}}", f"('a', {BODY}) redis.register_function('a', {BODY})",
        *(f"{{function_name='a', callback={BODY}, {more}}}"
          for more in ("flags={'x'}", "flags='no-writes'", "x=1", "description={}")))),
    """#!lua name=shop
    local function add(keys, args) return redis.call('incrby', keys[1], args[1]) end
    redis.register_function('add', add)
    redis.register_function('fail', function() error('x') end)
    redis.register_function('echo', function(keys, args) return {keys, args} end)
    redis.register_function{function_name='sneak', callback=add, flags={'no-writes'}}""",
    """#!lua name=Reader
    redis.register_function{function_name='Peek', description='reads',
      callback=function(keys) return redis.call('get', keys[1]) end,
      flags={'no-cluster', 'NO-WRITES'}}""",
    f"#!lua name=shop\nredis.register_function('other', {BODY})",
    f"#!lua name=other\nredis.register_function('add', {BODY})",
    f"#!lua name=gone\nredis.register_function('gone', {BODY})",
]
FUNCTION_COMMANDS = [
    "FCALL add 1 n 5", "FCALL_RO peek 1 n", "FUNCTION LIST LIBRARYNAME r* WITHCODE",
    "FUNCTION STATS", "FCALL PEEK 1 n", "FCALL echo 2 {a}1 {a}2 b", "FCALL_RO add 1 n 5",
    "FCALL sneak 1 n 5", "FCALL fail 0", "FCALL add 1 n x", "FCALL none 0", "FCALL add x",
    "FCALL add -1", "FCALL add 1", "FCALL gone 0", "FUNCTION DELETE gone", "FCALL gone 0",
    "FUNCTION DELETE gone", "FUNCTION LIST x", "FUNCTION LIST LIBRARYNAME", "FUNCTION LOAD x y",
    "FUNCTION FLUSH x", "FUNCTION KILL", "FUNCTION RESTORE x", "FUNCTION RESTORE x y",
    "FUNCTION DUMP x", "MULTI", "FCALL add 1 n 1", "FCALL none 0", "EXEC",
]
