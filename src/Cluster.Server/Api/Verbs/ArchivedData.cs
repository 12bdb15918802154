using System.Text;
using Cluster.Server.Api.Access;
using Cluster.Server.Api.ConsoleRoutes;
using Cluster.Server.Api.Journals;
using Cluster.Server.Api.Recovery;
using Cluster.Server.Http.Serving;
using Cluster.Server.Users;
using static Cluster.Server.Api.ConsoleRoutes.ConsoleRequest;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace Cluster.Server.Api.Verbs;

/// <summary>
/// The data that a request names for a search or an undo. Its parameters are the options of those verbs. The archive itself knows no
/// users, so the caller must have the right to read all of that data in the cluster.
/// </summary>
/// <param name="Options">For the verb.</param>
/// <param name="MayWrite">It only decides what the console offers. The cluster checks each write of an undo.</param>
internal sealed record ArchivedData(string[] Options, bool MayWrite)
{
    private static readonly string[] Kinds = ["keys", "bucket", "sqlite", "journal"], Parts = ["db", "collection", "table", "actor"];

    /// <summary>What an undo of keys may send besides EVAL and SET. Each takes its key first.</summary>
    private static readonly string[] KeyCommands =
    [
        "DEL", "RESTORE", "PERSIST", "PEXPIREAT", "PEXPIRETIME", "EXISTS", "HGET", "HSET", "HSETEX", "HDEL", "HPEXPIRETIME", "SISMEMBER",
        "SADD", "SREM", "ZSCORE", "ZADD", "ZREM",
    ];

    /// <summary>Rules that the caller lacks, and that an undo needs only for some keys. A dry run does not show that.</summary>
    public string[] MissingRules { get; private init; } = [];

    /// <exception cref="RequestRefusedException">It names none, or the caller may not read it.</exception>
    public static ArchivedData Of(ConsoleRequest request, int databases)
    {
        var query = request.Context.Request.Query;
        if (Array.FindAll(Kinds, query.ContainsKey) is not [var kind] || query[kind] is not [{ } name])
            throw Invalid("expected one of the parameters keys, bucket, sqlite and journal");
        string[] options = [.. Parts.Prepend(kind).SelectMany(part => query[part].Select(value => VerbRun.Option(part, value!)))];
        if (kind == "keys") return OfKeys(request, [.. options, $"--database-count={databases}"], Encoding.UTF8.GetBytes(name), databases);
        return new(options, kind switch
        {
            "bucket" => CheckNamed(request, name, Right.ReadBucket, Right.WriteBucket),
            "sqlite" => CheckNamed(request, name, Right.ReadDatabase, Right.WriteDatabase),
            _ => CheckJournal(request, name),
        });
    }

    private static ArchivedData OfKeys(ConsoleRequest request, string[] options, byte[] pattern, int count)
    {
        var caller = request.Caller;
        int[] databases = request.Context.Query("db") switch
        {
            null => [.. Enumerable.Range(0, count)],
            _ => [request.Database],
        };
        if (!databases.All(database => caller.MayReadAllMatches(database, pattern)))
            throw Refusal(request, "may not SCAN and DUMP every key that the pattern can match there. Begin it like one of the user's own");
        List<string> missing = [.. KeyCommands.Where(name => !MayRun(name, pattern)).Select(name => "+" + name.ToLowerInvariant())];
        if (!MayRun("RENAME", pattern, pattern)) missing.Add("+rename");
        if (!MayRun("EVAL", "", 2, pattern, KeyWriter.TemporaryPrefix + "{")) missing.Add($"~{KeyWriter.TemporaryPrefix}*");
        return new(options, MayRun("EVAL", "", 1, pattern) && MayRun("SET", pattern, "")) { MissingRules = [.. missing] };

        bool MayRun(params object[] command) => databases.All(database => caller.MayRun(database, Words(command)));
    }

    private static bool CheckNamed(ConsoleRequest request, string name, Right read, Right write) => request.Caller.Has(read, name)
        ? request.Caller.Has(write, name)
        : throw Refusal(request, $"lacks the ACL rule {new HttpGrant(read, name)}");

    private static bool CheckJournal(ConsoleRequest request, string name)
    {
        string[] keys = JournalEndpoint.KeysOf(name);
        if (!keys.All(key => request.Caller.MayRun(0, Words("JOURNAL.READ", key, "i", 0, 0))))
            throw Refusal(request, $"may not run JOURNAL.READ on the keys journal:{name}:*");
        return keys.All(key => request.Caller.MayRun(0, Words("JOURNAL.AMEND", key, "KEEP", 0, "", 0, 0, 0, "")));
    }

    private static RequestRefusedException Refusal(ConsoleRequest request, string cause) =>
        new(Status403Forbidden, $"the user {request.Caller.Name} {cause}");
}
