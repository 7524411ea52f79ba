-- The parts of the standard library that are written in Lua. host holds Go functions.
local host = ...
local byte, rep, sub, log, raise, rawpairs = string.byte, string.rep, string.sub, math.log, error, pairs
local pcall, select, tonumber, tostring, type, unpack = pcall, select, tonumber, tostring, type, unpack

_ENV, load, table.unpack = _G, loadstring, unpack
math.huge, math.maxinteger, math.mininteger = 1 / 0, 2 ^ 53, -2 ^ 53

function error(message, level) raise(message, level == 0 and 0 or (level or 1) + 2) end
function collectgarbage() return 0 end
function rawlen(v) return #v end
function string.byte(s, i, j) return byte(s, i or 1, j or i or 1) end
function string.sub(s, i, j) return sub(s, tonumber(i), tonumber(j)) end
function string.rep(s, n, sep) return tonumber(n) > 0 and rep(s .. (sep or ""), n - 1) .. s or "" end
function math.log(x, base) return base and log(x) / log(base) or log(x) end
function math.tointeger(x) x = tonumber(x); return x and x % 1 == 0 and x or nil end
function math.type(x) return type(x) == "number" and (x % 1 == 0 and "integer" or "float") or nil end
function table.pack(...) return { n = select("#", ...), ... } end

function assert(ok, ...)
  if not ok then raise((...) or "assertion failed!", 0) end
  return ok, ...
end

function pairs(t)
  local meta = getmetatable(t)
  if type(meta) == "table" and meta.__pairs then return meta.__pairs(t) end
  local step, state = rawpairs(t)
  return step, state, nil
end

function table.move(from, first, last, at, to)
  local values = { unpack(from, first, last) }
  to = to or from
  for i = 0, last - first do to[at + i] = values[i + 1] end
  return to
end

function xpcall(f, handler, ...)
  local results = table.pack(pcall(f, ...))
  if not results[1] then return false, handler(results[2]) end
  return unpack(results, 1, results.n)
end

local function join(separator, ...)
  local parts = { ... }
  for i = 1, select("#", ...) do parts[i] = tostring(parts[i]) end
  return table.concat(parts, separator)
end

function print(...) host.print(join("\t", ...)) end

-- Scripts find their own directory in debug.getinfo(1).source.
local getinfo = debug.getinfo
function debug.getinfo(of, what)
  local info = getinfo(type(of) == "number" and of + 1 or of, what)
  if info then info.short_src, info.source = info.source, "@./" .. info.source end
  return info
end

-- Modules.
package.path, package.cpath, package.searchers = "./?.lua", "", package.loaders

function dofile(path) return assert(loadfile(path))() end

function package.searchpath(name, templates)
  for template in templates:gmatch("[^;]+") do
    local path = template:gsub("%?", (name:gsub("%.", "/")))
    if host.exists(path) then return path end
  end
  return nil, "module '" .. name .. "' not found: pass its .lua file with --file; C modules are not supported"
end

function require(name)
  if not package.loaded[name] then
    local loader = package.preload[name] or
        assert(loadfile((assert(package.searchpath(name, package.path .. ";?.lua;?/init.lua")))))
    local module = loader(name)
    package.loaded[name] = module or package.loaded[name] or true
  end
  return package.loaded[name]
end

-- Files. Writes go to the log.
local File = {}
File.__index = File

local function open(text) return setmetatable({ text = text, at = 1 }, File) end
local formats = { a = "^(.*)()", l = "^([^\n]*)\n?()", L = "^([^\n]*\n?)()", n = "^%s*([-+.%w]*)()" }

function File:read(format, ...)
  local kind, value = tostring(format or "l"):match("%a"), nil
  if self.at > #self.text and kind ~= "a" then return nil end
  if kind then
    value, self.at = self.text:match(assert(formats[kind], "invalid format for read"), self.at)
  else
    value, self.at = sub(self.text, self.at, self.at + format - 1), self.at + format
  end
  self.at = math.min(self.at, #self.text + 1)
  if kind == "n" then value = tonumber(value) end
  if ... then return value, self:read(...) end
  return value
end

function File:seek(whence, offset)
  self.at = ({ set = 1, cur = self.at, ["end"] = #self.text + 1 })[whence or "cur"] + (offset or 0)
  return self.at - 1
end

function File:lines(format) return function() return self:read(format) end end
function File:write(...) host.print(join("", ...)); return self end
function File.close() return true end
File.flush, File.setvbuf = File.close, File.close

io = { stdin = open(""), stdout = open(""), stderr = open(""), close = File.close, flush = File.flush }
local input = io.stdin

function io.open(path, mode)
  if mode and mode:find("[wa]") then return open("") end
  local text, problem = host.read(path)
  if text then return open(text) end
  return nil, problem, 2
end

function io.input(file)
  input = type(file) == "string" and assert(io.open(file)) or file or input
  return input
end

function io.lines(path, format) return (path and assert(io.open(path)) or input):lines(format) end
function io.output() return io.stdout end
function io.popen(line) return open(host.command(line)) end
function io.read(...) return input:read(...) end
function io.type(file) return getmetatable(file) == File and "file" or nil end
function io.write(...) return io.stdout:write(...) end

function os.clock() return 0 end
function os.difftime(a, b) return a - (b or 0) end
function os.getenv() return nil end
for _, name in ipairs { "execute", "exit", "remove", "rename", "tmpname" } do
  os[name] = function() raise("unsupported call os." .. name .. ": the script runs in a sandbox", 0) end
end

-- The 32-bit libraries: bit32 has unsigned results, bit has signed ones.
local function unsigned(x) return x & 0xffffffff end
local function signed(x) return unsigned(x + 0x80000000) - 0x80000000 end

local function bitLibrary(result)
  local function fold(op)
    return function(x, ...)
      for _, y in ipairs { ... } do x = op(x, y) end
      return result(x)
    end
  end
  return {
    band = fold(string.__band), bor = fold(string.__bor), bxor = fold(string.__bxor), tobit = signed,
    bnot = function(x) return result(~x) end,
    btest = function(...) return fold(string.__band)(...) ~= 0 end,
    lshift = function(x, n) return result(unsigned(unsigned(x) << n)) end,
    rshift = function(x, n) return result(unsigned(x) >> n) end,
    arshift = function(x, n) return result(signed(x) // 2 ^ n) end,
    extract = function(x, at, width) return unsigned(x) >> at & (1 << (width or 1)) - 1 end,
  }
end

bit32, bit = bitLibrary(unsigned), bitLibrary(signed)
package.loaded.io, package.loaded.bit32, package.loaded.bit = io, bit32, bit
