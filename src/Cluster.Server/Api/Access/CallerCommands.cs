using System.Text;
using Cluster.Commands.Protocol;
using Cluster.Server.Http;
using Cluster.Server.Redis.Commands;
using Cluster.Shards.Batches.Routing;

namespace Cluster.Server.Api.Access;

/// <summary>What the client port would let the caller of an HTTP request do.</summary>
internal static class CallerCommands
{
    /// <summary>A connection begins in database 0, so a user without SELECT reaches no other.</summary>
    public static bool MaySelect(this Caller caller, int database) =>
        database == 0 || caller.MayRun(0, "SELECT"u8.ToArray(), Encoding.ASCII.GetBytes($"{database}"));

    /// <summary>Whether a list may name that key.</summary>
    public static bool MaySee(this Caller caller, int database, ReadOnlySpan<byte> key) =>
        caller.MayRead(database, key) && caller.MaySelect(database);

    public static bool MaySee(this Caller caller, SampleKey key) => caller.MaySee(key.Database, key.Name);

    /// <summary>Whether it may list and read every key that the pattern can match. In doubt it may not.</summary>
    public static bool MayReadAllMatches(this Caller caller, int database, byte[] pattern)
    {
        var dump = new ArgumentList();
        dump.Add("DUMP"u8);
        dump.Add(pattern);
        return caller.MaySelect(database) && caller.MayRun(database, "SCAN"u8.ToArray(), "0"u8.ToArray())
            && caller.User.Restrictions?.AllowReadOfMatches(CommandTable.Find("DUMP"u8)!, dump.Arguments, database, pattern) != false;
    }

    public static bool MayRun(this Caller caller, int database, params byte[][] words)
    {
        var command = new ArgumentList();
        foreach (byte[] word in words) command.Add(word);
        return CommandTable.Find(words[0]) is { } spec
            && caller.User.Restrictions?.Check(spec, command.Arguments, [], database) is null;
    }
}
