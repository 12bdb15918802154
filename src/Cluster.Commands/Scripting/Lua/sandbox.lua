-- Builds what scripts can reach: the globals of Lua 5.1 as Redis has them. This file is Lua 5.4, and scripts never see its globals.
-- `host` holds the libraries that are written in C#. Each of their functions raises an error once the run is aborted.
local host, null, errorSlot = ...

local error, type, next, rawget, select = error, type, next, rawget, select
local metatableOf, registry = debug.getmetatable, debug.getregistry()
local tonumber, numberText, stopIfAborted = host.base.tonumber, host.base.numberText, host.base.stopIfAborted

local INSTRUCTIONS_PER_TICK = 1000
local READ_ONLY = "Attempt to modify a readonly table"

local function merge(...)
  local all = {}
  for _, part in ipairs { ... } do
    for name, value in next, part do all[name] = value end
  end
  return all
end

-- A read-only table is an empty proxy for its contents.
local contents = {}
local function refuseWrite() error(READ_ONLY, 2) end
local hiddenMetatable = setmetatable({}, { __newindex = refuseWrite, __metatable = false })
contents[hiddenMetatable] = {}

local function readOnly(fields)
  local proxy = setmetatable({}, { __index = fields, __newindex = refuseWrite, __metatable = hiddenMetatable })
  contents[proxy] = fields
  return proxy
end

local function strict(fields)
  return setmetatable(fields, { __index = function(_, name)
    if type(name) ~= "string" then name = type(name) == "number" and numberText(name) or type(name) end
    error("Script attempted to access nonexistent global variable '" .. name .. "'", 2)
  end })
end

local function expect(value, kind, position, name)
  if type(value) == kind then return end
  error(("bad argument #%d to '%s' (%s expected, got %s)"):format(position, name, kind, type(value)), 3)
end

-- Errors

-- Gives a message of Lua 5.4 the wording of 5.1. Only short ones are matched, because the native matcher cannot be interrupted.
local match = string.match
local function restate(problem)
  if type(problem) ~= "string" or #problem > 300 then return problem end
  problem = match(problem, "^sandbox:%d+: (.*)") or problem
  local action, kind, variable = match(problem, "^(.*attempt to [%a ]+) (a %a+ value) %((%a+ '.*')%)$")
  return action and action .. " " .. variable .. " (" .. kind .. ")" or problem
end

-- Returns the text of the error reply, then the chunk and line of the script that caused it.
local function errorHandler(problem)
  local text = type(problem) == "table" and rawget(problem, "err")
  if type(text) ~= "string" then
    text = "ERR " .. (type(problem) == "table" and "unknown error" or host.base.tostring(restate(problem)))
  end
  for level = 2, 12 do
    local frame = debug.getinfo(level, "Sl")
    if frame and frame.currentline > 0 and frame.source ~= "=sandbox" then return { text, frame.source .. ":" .. frame.currentline } end
  end
  return { text }
end

local function afterProtectedCall(succeeded, ...)
  if succeeded then return true, ... end
  stopIfAborted()
  return false, restate((...))
end

local function afterPcall(succeeded, ...)
  if succeeded then return true, ... end
  stopIfAborted()
  local problem = ...
  local text = type(problem) == "table" and rawget(problem, "err")
  return false, type(text) == "string" and text or restate(problem)
end

-- Operators

local function toText(value)
  if type(value) == "number" then return numberText(value) end
  return value
end

-- The types matter only once a table can have `__mod`, and asking for them takes longer than the operation.
local hasMetatables = false
local function modulo(a, b)
  if not hasMetatables or type(a) == "number" and type(b) == "number" then return a - a / b // 1 * b end
  return a % b
end

-- Ordering two long strings can take as long as a million instructions. It ends with the shorter one, so either may be charged.
local function ordered(value)
  if type(value) == "string" and #value > 256 then host.base.chargeOrdering(value) end
  return value
end

-- Lua 5.1 compares two tables by a metamethod only if both have the same one.
local function sharedHandler(a, b, event)
  local first, second = metatableOf(a), metatableOf(b)
  local handler = first and second and rawget(first, event)
  return handler and rawequal(handler, rawget(second, event)) and handler
end

local function isEqual(a, b)
  if sharedHandler(a, b, "__eq") then return a == b end
  return rawequal(a, b)
end

local function isAtMost(a, b)
  if sharedHandler(a, b, "__lt") and not sharedHandler(a, b, "__le") then return not (b < a) end
  return a <= ordered(b)
end

local rare = {
  ["=="] = isEqual,
  ["~="] = function(a, b) return not isEqual(a, b) end,
  ["<="] = isAtMost,
  [">="] = function(a, b) return isAtMost(b, a) end,

  -- Lua 5.4 would close a fourth value after `for … in`.
  firstThree = function(step, state, first) return step, state, first end,
}

local stringMetatable = metatableOf("")
for event, operation in next, {
  __add = function(a, b) return a + b end,
  __sub = function(a, b) return a - b end,
  __mul = function(a, b) return a * b end,
  __div = function(a, b) return a / b end,
  __pow = function(a, b) return a ^ b end,
  __unm = function(a) return -a end,
  __mod = modulo,
} do
  stringMetatable[event] = function(a, b)
    local x, y = tonumber(a), tonumber(b)
    if x and y then return operation(x, y) end
    local handler = type(b) == "table" and metatableOf(b) and rawget(metatableOf(b), event)
    if handler then return handler(a, b) end
    if x then a = b end
    error("attempt to perform arithmetic on a " .. type(a) .. " value", 2)
  end
end

-- Libraries

local base = {
  _VERSION = "Lua 5.1", assert = assert, getmetatable = getmetatable, rawequal = rawequal, type = type, tonumber = tonumber,
  unpack = host.base.unpack, collectgarbage = host.base.collectgarbage, gcinfo = host.base.gcinfo,
}

function base.error(problem, level)
  level = (tonumber(level) or 1) // 1
  if level <= 0 then error(problem, 0) end
  error(toText(problem), level + 1)
end

function base.pcall(...) return afterPcall(pcall(...)) end

function base.xpcall(body, handler)
  -- An abort is raised inside the hook, where a handler would run without one.
  return afterProtectedCall(xpcall(body, function(problem)
    if pcall(stopIfAborted) then return handler(restate(problem)) end
  end))
end

function base.select(index, ...)
  if index == "#" then return select("#", ...) + 0.0 end
  return select(type(index) == "number" and index // 1 or index, ...)
end

function base.tostring(...)
  local value = ...
  local handler = type(value) == "table" and metatableOf(value) and rawget(metatableOf(value), "__tostring")
  if handler then return (handler(value)) end
  return (host.base.tostring(...))
end

function base.next(fields, key)
  return next(contents[fields] or fields, type(key) == "number" and math.tointeger(key) or key)
end

function base.rawget(fields, key) return rawget(contents[fields] or fields, key) end

function base.rawset(fields, key, value)
  if contents[fields] then error(READ_ONLY, 2) end
  return rawset(fields, key, value)
end

function base.pairs(fields)
  expect(fields, "table", 1, "pairs")
  return contents[fields] and base.next or next, fields, nil
end

local function nextItem(items, index)
  local item = rawget(items, index + 1)
  if item ~= nil then return index + 1, item end
end

function base.ipairs(items)
  expect(items, "table", 1, "ipairs")
  if metatableOf(items) then return nextItem, items, 0 end
  return ipairs(items)
end

function base.setmetatable(fields, metatable)
  if contents[fields] then error(READ_ONLY, 2) end
  hasMetatables = true
  local finalizer = type(metatable) == "table" and rawget(metatable, "__gc")
  if type(metatable) ~= "table" or finalizer == nil then return setmetatable(fields, metatable) end

  -- A finalizer would run without the hook. Lua looks for one only at this moment.
  rawset(metatable, "__gc", nil)
  setmetatable(fields, metatable)
  rawset(metatable, "__gc", finalizer)
  return fields
end

local strings = merge(host.string, host.patterns, { dump = string.dump })
local matchFrom = strings.matchFrom
strings.matchFrom = nil

function strings.gmatch(text, pattern)
  text, pattern = toText(text), toText(pattern)
  expect(text, "string", 1, "gmatch")
  expect(pattern, "string", 2, "gmatch")
  local position = 0
  local function advance(following, ...)
    position = following or position
    return ...
  end
  return function() return advance(matchFrom(text, pattern, position)) end
end
strings.gfind = strings.gmatch

local tables = merge(host.table)

-- The comparison is always Lua code, so that the hook runs.
local function isLess(a, b) return a < ordered(b) end
function tables.sort(items, order)
  expect(items, "table", 1, "sort")
  if contents[items] then error(READ_ONLY, 2) end
  if order ~= nil then expect(order, "function", 2, "sort") end
  table.sort(items, order and function(a, b) return order(a, b) end or isLess)
end

local function visitAll(visit, ...)
  for key, value in ... do
    local result = visit(key, value)
    if result ~= nil then return result end
  end
end
function tables.foreach(fields, visit) return visitAll(visit, base.pairs(fields)) end
function tables.foreachi(items, visit) return visitAll(visit, base.ipairs(items)) end

local coroutines = { status = coroutine.status, yield = coroutine.yield }

function coroutines.create(body)
  expect(body, "function", 1, "create")

  -- Each coroutine counts its own instructions, and may end before its first tick.
  host.base.tick()
  local thread = coroutine.create(body)
  debug.sethook(thread, host.base.tick, "", INSTRUCTIONS_PER_TICK)
  return thread
end

function coroutines.resume(...) return afterProtectedCall(coroutine.resume(...)) end

local function afterWrappedResume(succeeded, ...)
  if succeeded then return ... end
  error((...), 0)
end

function coroutines.wrap(body)
  local thread = coroutines.create(body)
  return function(...) return afterWrappedResume(coroutines.resume(thread, ...)) end
end

function coroutines.running()
  local thread, isMain = coroutine.running()
  return not isMain and thread or nil
end

local redisConstants = {
  LOG_DEBUG = 0.0, LOG_VERBOSE = 1.0, LOG_NOTICE = 2.0, LOG_WARNING = 3.0,
  REDIS_VERSION = "7.4.0", REDIS_VERSION_NUM = 0x070400 + 0.0,
  SERVER_NAME = "cluster", VALKEY_VERSION = "9.1.0", VALKEY_VERSION_NUM = 0x090100 + 0.0,
}
local replicationConstants = { REPL_NONE = 0.0, REPL_AOF = 1.0, REPL_SLAVE = 2.0, REPL_REPLICA = 2.0, REPL_ALL = 3.0 }

local libraries = {
  string = readOnly(strings),
  table = readOnly(tables),
  coroutine = readOnly(coroutines),
  math = readOnly(merge(host.math, { pi = math.pi, huge = math.huge })),
  bit = readOnly(host.bit),
  struct = readOnly(host.struct),
  cjson = readOnly(merge(host.cjson, { null = null })),
  cmsgpack = readOnly(host.cmsgpack),
  redis = readOnly(merge(host.redis, redisConstants, replicationConstants)),
  os = readOnly({ clock = os.clock }),
}
libraries.server = libraries.redis
stringMetatable.__index = strings
stringMetatable.__metatable = readOnly({ __index = libraries.string })

-- Environments

local function readAll(reader)
  local pieces = {}
  for piece in reader do
    if piece == "" then break end
    pieces[#pieces + 1] = piece
  end
  return tables.concat(pieces)
end

local function newEnvironment()
  local globals = strict(merge(base, libraries))
  local environment = readOnly(globals)
  globals._G = environment
  function globals.loadstring(source, name) return host.base.compile(source, name, environment) end
  function globals.load(reader, name) return host.base.compile(readAll(reader), name, environment) end
  return environment, globals
end

local scriptEnvironment, scriptGlobals = newEnvironment()
local libraryEnvironment, functionGlobals = newEnvironment()

-- While a library loads, it sees nothing but the means to register its functions.
local loadingGlobals = strict { redis = readOnly(strict(merge(host.registration, redisConstants, { log = host.redis.log }))) }
loadingGlobals.server = loadingGlobals.redis

local raiser = setmetatable({}, { __close = function()
  local problem = registry[errorSlot]
  registry[errorSlot] = false
  error(problem, 0)
end })

debug.sethook(host.base.tick, "", INSTRUCTIONS_PER_TICK)

return raiser, string.format, contents, errorHandler, toText, modulo,
  scriptEnvironment, scriptGlobals, libraryEnvironment, loadingGlobals, functionGlobals, function(fields, key) return fields[key] end,
  ordered, table.pack, rare
