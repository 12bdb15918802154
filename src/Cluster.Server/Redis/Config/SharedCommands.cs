using Cluster.Commands.Protocol;
using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Redis.Commands;
using Cluster.Server.Redis.Protocol;
using Cluster.Server.Users;

namespace Cluster.Server.Redis.Config;

/// <summary>ACL SETUSER, ACL DELUSER and CONFIG SET, whose changes the cluster stores.</summary>
internal static class SharedCommands
{
    public static void DeleteUsers(CommandRouter router, string[] names)
    {
        if (Array.Find(names, name => router.Services.Access.Unshared(name) is not null) is { } own)
            router.Fail($"ERR the user '{own}' belongs to this node: remove it from cluster.resp.acl-file first");
        else Commit(router, new SharedChange { Deleted = names });
    }

    /// <param name="values">They have passed their checks.</param>
    public static void SetSettings(CommandRouter router, IEnumerable<(ConfigSetting Setting, string Value)> values)
    {
        var (change, access) = (new SharedChange(), router.Services.Access);
        foreach (var (setting, value) in values)
        {
            if (setting.Name == AccessSettings.Password)
                change = change with { User = UserChange.Of(access, AccessControl.DefaultName, AccessSettings.RulesOf(value)) };
            else if (setting.Name == LimitSettings.OutputLimits)
            {
                // The classes that it does not name keep their limits.
                foreach (string[] part in value.ToLowerInvariant().Split(' ', StringSplitOptions.RemoveEmptyEntries).Chunk(4))
                    change.Settings[$"{setting.Name} {part[0]}"] = string.Join(' ', part);
            }
            else if (!setting.IsFixed) change.Settings[setting.Name] = value;
        }

        string? refusal = EvictionSettings.RefusalOf(router.Services, change.Settings)
            ?? DatabaseSettings.RefusalOf(router.Services, change.Settings);
        if (refusal is not null) router.Fail(ConfigCommand.Unchanged(refusal));
        else Commit(router, change);
    }

    public static void Commit(CommandRouter router, SharedChange change) =>
        Commit(router, () => router.Services.Config.Share(change), repliesWithCount: change.Deleted.Length > 0);

    public static void Commit(CommandRouter router, Func<Task<(string? Error, int Deleted)>> commit, bool repliesWithCount)
    {
        if (router.IsCollecting) router.Fail("ERR the cluster's users and settings cannot be changed inside a transaction"u8);
        else if (router.Backend is null) router.Fail(router.Services.Loading);
        else router.Round.EndWithReplyOf(() => CommitAsync(router.Session, commit, repliesWithCount));
    }

    private static async Task<byte[]> CommitAsync(
        ClientSession session, Func<Task<(string? Error, int Deleted)>> commit, bool repliesWithCount)
    {
        session.ChangesUsers = true;
        var (error, deleted) = await commit().ConfigureAwait(false);
        session.ChangesUsers = false;
        if (session.Closing) session.Connection?.CancelRead();
        var reply = new ByteBuffer();
        var output = new RespOutput(reply, protocol: 2);
        if (error is null && repliesWithCount) output.Integer(deleted);
        else output.OkUnless(error);
        output.Flush();
        return reply.Span.ToArray();
    }
}
