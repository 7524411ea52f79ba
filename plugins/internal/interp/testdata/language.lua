#!/usr/bin/env lua
-- Also passes with the reference interpreter: TZ=UTC lua5.3 language.lua
local function is(want, ...)
  local got = table.pack(...)
  for i = 1, got.n do got[i] = tostring(got[i]) end
  if table.concat(got, " ") ~= want then error("got " .. table.concat(got, " ") .. ", want " .. want, 2) end
end

local a, b, t = 1, 2, { n = 12, f = function(x) return x // 2 end }
a, b = b, a + b
is("2 3", a, b)
is("3 -4 7 8 true", 7 // 2, -7 // 2, 1 + 3 * 4 // 2, t.n & ~4, t["n"] & 4 ~= 0)
is("7 6 x3 1 4", 1 | 2 ~ 4 & 12, t.f(3 << 1 + 1), "x" .. 7 // 2, #"abc" >> 1, ({ [1 | 2] = 9 // 2 })[3])
is("a//b A\195\169 ab 1|2", "a//b", "\x41\u{e9}", "a\z
   b", [=[1|2]=]) --[[ " ]]
is("4 7 4294967295 3", bit32.band(12, 5), bit32.bor(1, 2, 4), bit32.bnot(0), bit32.extract(12, 2, 2))
for i = 1, 3 do
  if i == 1 then goto continue end
  a = i; break
  ::continue::
end

local function count() a = a + 1 end
is("false x", pcall(error, "x", 0))
count()
is("3 true 1 nil", a, pcall(function(...) return ... end, 1, nil))
is("false 100%!", xpcall(assert, function(e) return e .. "!" end, false, "100%"))
is("5", load("return x // 2", "chunk", "t", { x = 10 })())

is("nil 10 16 nil 5", tonumber(("a"):match("%d")), tonumber("010\r"), tonumber("0x10"), tonumber("inf"), tonumber("101", 2))
is("a-b_c (a(b)) 5 7", ("a-b_c!"):match("[%w-_]+"), ("x(a(b))"):match("%b()"), ("the gpu"):find("%f[%w]gpu"))
is("gpu a100 2", ("gres/gpu:a100:2"):match("^.-/(%a+):?([^:]*):(%d+)$"))
is("nil a 2 3 b 4", ("abc"):find("b", 10, true), ("a b"):gmatch("%a")(), ("abb"):find("(.)%1()"))
is("x,x 2", ("a,b"):gsub("[^,]*", "x"))
is("1 b A b <a%> b 1", ("a b"):gsub("%a", { a = 1 }), ("a b"):gsub("^.", string.upper), ("a b"):gsub(".", "<%1%%>", 1))
is("97 x,x bc", ("ab"):byte(), ("x"):rep(2, ","), ("abc"):sub("2"))
is("4294967294 007 ff 1.50 a  |nil 5% 0.333333", ("%u %03d %x %.2f %-3s|%s %i%% %g"):format(4294967294, "7", 255, 1.5, "a", nil, 5, 1 / 3))
is("2001-09-09 01:46 Sun 7 252", os.date("!%F %H:%M %a %u", 1000000000), os.date("*t", 1000000000).yday)
is("43200", os.time { year = 1970, month = "01", day = 1 })

local file = assert(io.open("language.lua"))
is("#! /usr/bin/env lua", file:read(2, "*l"))
is("true nil", #file:read("a") > 0, file:read())
is("nil false", io.open("missing"), (pcall(require, "missing")))

local function fail(level) error("x", level) end
local line = debug.getinfo(1, "l").currentline
is("false language.lua:" .. line - 1 .. ": x", pcall(function() fail(1) end))
is("false language.lua:" .. line + 2 .. ": x", pcall(function() fail(2) end))
is("language.lua", debug.getinfo(1, "S").source:match("^@.-([^/]*)$"))

-- Long chains of ".." are joined in parts.
is("1234567", 1 .. 2 .. 3 .. 4 .. 5 .. 6 .. 7)
is("true", "a" .. "b" .. "c" .. "d" .. 1 + 2 .. "e" == "abcd3e")
is("123", "" .. "" .. 1 .. 2 .. 3 | 0)
local joins = setmetatable({}, {__concat = function(a) return "<" .. a .. ">" end})
is("abcd<e>", "a" .. "b" .. "c" .. "d" .. "e" .. joins)

-- Conversions between numbers and strings.
assert(("n010"):match("%d+") + 0 == 10 and 0017 == 17 and 009 == 9 and 0x10 == 16 and 00.5 == 0.5)
assert("010" * "010" == 100 and 20 - "010" == 10 and -"010" == -10 and "010" / 4 == 2.5 and "017" % 10 == 7 and "010" ^ 2 == 100)
assert("010" // 3 == 3 and math.floor("010") == 10 and math.max("010", 9) == 10 and " 0x10 " + 0 == 16)
assert(not pcall(function() return "0b11" + 0 end) and not pcall(function() return "1_0" + 0 end))
assert("a" + setmetatable({}, { __add = function(a) return a end }) == "a")
assert(tostring(10 / 3) == "3.3333333333333" and "" .. 10 / 3 == "3.3333333333333" and 0.1 + 0.2 .. "" == "0.3")
assert(("%s"):format(1e100) == "1e+100" and table.concat({ 1 / 3, 2 }, " ") == "0.33333333333333 2")
assert(tostring(1 / 0) == "inf" and tostring(-1 / 0) == "-inf" and 1 .. 2 == "12")
local function depth(n) return n == 0 and 0 or 1 + depth(n - 1) end
assert(depth(1000) == 1000)
