using System.Text.RegularExpressions;

namespace Cluster.Scenarios.Import;

/// <summary>Commands for <see cref="Contents.RunAsync"/>. A release refuses those that it does not have.</summary>
internal static class SampleData
{
    /// <summary>The year 2100, in ms.</summary>
    public const long Later = 4_102_444_800_000;

    public const string Library = "FUNCTION LOAD REPLACE #!lua\tname=lib\nredis.register_function('f',function()return\t1\tend)";

    /// <summary>They have the same effect wherever they run, so a source sends them as they are. Most cannot be repeated.</summary>
    public static readonly string[] Replicated =
    [
        "INCR n#", "APPEND s# #", "RPUSH l# # #", "RPUSH l# a#", "LPOP l#", "RPOPLPUSH l# l#", "LMOVE l# l# LEFT RIGHT", "SADD t# # #",
        "SMOVE t# t# #", "SUNIONSTORE t# t# t#", "ZINCRBY z# 1.5 #", "ZUNIONSTORE z# 2 z# t# WEIGHTS 0.5 2", "HINCRBY h# # 1",
        "RENAME h# h#", "COPY l# l# REPLACE", "MSET s# a s# b", "DEL s# t#", "BITOP XOR s# s# n#", "SORT t# STORE l#", "PFADD p# # #",
        "PFMERGE p# p#", $"PEXPIREAT h# {Later}", "PERSIST h#", "ZRANGESTORE z# z# 0 2", "SETRANGE s# # x",
    ];

    /// <summary>Sources rewrite these, each release in its own way.</summary>
    public static readonly string[] Rewritten =
    [
        "SPOP t# 2", "INCRBYFLOAT f# 0.1", "HINCRBYFLOAT h# f 0.25", "GETDEL s#", "GETSET s# #", $"GETEX s# PXAT {Later}", "SETNX s# v",
        $"SET s# v GET PXAT {Later}", "MSETNX s# 1 s# 2", "ZPOPMIN z#", "LMPOP 2 l# l# LEFT COUNT 2", "ZMPOP 2 z# z# MAX", "PFCOUNT p#",
        "BLMOVE l# l# RIGHT RIGHT 0.01", "GEOADD g# 1.# 2.# m#", "GEOSEARCHSTORE g# g# FROMLONLAT 1 2 BYRADIUS 40 km", "PUBLISH c m",
        "XADD x# * f #", "XADD x# MAXLEN ~ 3 LIMIT 100 * f #", "XGROUP CREATE x# g 0 MKSTREAM", "XREADGROUP GROUP g c# STREAMS x# >",
        "XAUTOCLAIM x# g c# 0 0 COUNT 1", "XTRIM x# MINID ~ 1", "MOVE n# #", "COPY z# z# DB # REPLACE", "SWAPDB 1 2", "RENAMENX n# n#",
        "EVAL redis.call('incr',KEYS[1])redis.call('rpush',KEYS[2],redis.call('time')[2]) 2 n# l#", "EXPIRE s# -1", "UNLINK z# f#",
        $"HPEXPIREAT h# {Later} FIELDS 2 # #", $"HSETEX h# PXAT {Later} FIELDS 1 # 1", "HGETDEL h# FIELDS 1 #", "HPERSIST h# FIELDS 1 #",
        "HGETEX h# EX 100000 FIELDS 1 #", "HSETEX h# FNX EX 100000 FIELDS 1 # 1", "MSETEX 2 s# a s# b EX 100000", "SET s# w IFEQ v",
        "DELEX s# IFEQ a", "DELIFEQ s# b", "BITFIELD s# INCRBY u4 # 1", "HEXPIRE h# 200000 GT FIELDS 2 # #",
    ];

    /// <summary>Each `#` becomes a small number.</summary>
    public static string[] Draw(int seed, int count, string[] templates)
    {
        var random = new Random(seed);
        return [.. random.GetItems(templates, count).Select(template => Regex.Replace(template, "#", _ => $"{random.Next(5)}"))];
    }

    /// <summary>Every type, small and in several parts.</summary>
    public static IEnumerable<string> AllTypes()
    {
        foreach (int count in (int[])[3, 2500])
        {
            string Many(string form) => string.Join(' ', Enumerable.Range(1, count).Select(i => form.Replace("#", $"{i}")));
            yield return $"RPUSH list{count} {Many("v#")} -5 70000 1099511627776 007 {new string('x', 9 * count)}";
            yield return $"SADD set{count} {Many("m#")}";
            yield return $"SADD numbers{count} {Many("#00000")}";
            yield return $"ZADD scores{count} -inf low inf high 1e-300 tiny {Many("#.1 m#")}";
            yield return $"PEXPIREAT scores{count} {Later}";
            yield return $"HSET hash{count} {Many("f# #")}";
            yield return $"HSET timed{count} stays 1 {Many("f# #")}";
            yield return $"HPEXPIREAT timed{count} {Later + count} FIELDS {count} {Many("f#")}";
            yield return $"PFADD counted{count} {Many("#")}";
            yield return $"SET text{count} {new string('ÿ', 100 * count)} PXAT {Later}";
            for (int i = 1; i <= count; i++) yield return $"XADD stream{count} {i}-1 f{i % 7 / 6} {i}";
            yield return $"XGROUP CREATE stream{count} idle $";
            yield return $"XGROUP CREATE stream{count} g 0";
            yield return $"XREADGROUP GROUP g second COUNT 1 STREAMS stream{count} >";
            yield return $"XREADGROUP GROUP g first STREAMS stream{count} >";
            yield return $"XACK stream{count} g 2-1";
            yield return $"XDEL stream{count} 2-1";
        }

        string[] others = ["XGROUP CREATE empty g $ MKSTREAM", "SET  ", "SET \0\r\n -12", Library, "SELECT 15", "SET a b", "SELECT 0"];
        foreach (string command in others) yield return command;
    }
}
