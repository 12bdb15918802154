using System.Collections.Immutable;
using StackExchange.Redis;

namespace Cluster.Client.Subscriptions;

/// <summary>Keeps the progress in a key of the same hash slot. One script commits, because MULTI would go on after an error.</summary>
internal sealed class KeyTarget(ClusterClient client, int database, string hashTag, string name) : ITarget<KeyWriter>
{
    private const int KeysPerScan = 1000;

    /// <summary>Its arguments are the expected and the next progress, and then <see cref="KeyWriter.Commands"/>.</summary>
    private const string Script = """
        if not redis.abort then return redis.error_reply('ERR a subscription into keys needs newer nodes: finish the upgrade') end
        if (redis.call('GET', KEYS[1]) or '') ~= ARGV[1] then return 0 end
        local function denied(...)
          local known, allowed = pcall(redis.acl_check_cmd, ...)
          return known and not allowed
        end
        local function refuse(command, key)
          return redis.error_reply('NOPERM the user needs the rule +' .. command:lower() .. ' and the right to write ' .. key)
        end
        if denied('SET', KEYS[1], ARGV[2]) then return refuse('SET', KEYS[1]) end
        local at = 3
        while at <= #ARGV do
          if denied(unpack(ARGV, at + 1, at + ARGV[at])) then return refuse(ARGV[at + 1], ARGV[at + 2]) end
          at = at + ARGV[at] + 1
        end
        redis.call('SET', KEYS[1], ARGV[2])
        at = 3
        local ok, failure = pcall(function()
          while at <= #ARGV do
            redis.call(unpack(ARGV, at + 1, at + ARGV[at]))
            at = at + ARGV[at] + 1
          end
        end)
        if not ok then redis.abort(ARGV[at + 1] .. ': ' .. tostring(type(failure) == 'table' and failure.err or failure)) end
        return 1
        """;

    private readonly RedisKey _key = $"{OwnRedis.KeyPrefix}{name}:{{{hashTag}}}";

    /// <summary>Those of the target and of <see cref="KeyWriter"/>, and any other that the handler has used so far.</summary>
    private ImmutableList<string> _commands = ["eval", "get", "set", "scan", "del", "incrby", "hset", "hincrby", "hdel"];

    public string Rules => $"+{string.Join(" +", _commands)} ~*{{{Rights.PatternOf(hashTag)}}}*";

    public async Task<string?> ReadAsync(CancellationToken cancellation) =>
        await OwnRedis.CallAsync(client, database, keys => keys.StringGetAsync(_key, CommandFlags.DemandMaster))
            .WaitAsync(cancellation).ConfigureAwait(false);

    public async Task<bool> TryCommitAsync(Commit<KeyWriter> commit, SubscriptionContext context)
    {
        var cancellation = context.CancellationToken;
        var writer = new KeyWriter(hashTag, commit.IsReset);
        await commit.RunStepsAsync(writer, cancellation).ConfigureAwait(false);
        foreach (string command in writer.CommandNames.Select(static command => command.ToLowerInvariant()))
            if (!_commands.Contains(command)) _commands = _commands.Add(command);
        foreach (byte[] key in writer.Keys) commit.Check(new Written.Key(database, key));
        foreach (string prefix in writer.DeletedPrefixes)
            if (!await TryDeleteAllAsync(prefix, commit.Expected!, cancellation).ConfigureAwait(false)) return false;
        return await TryRunAsync(commit.Expected, commit.Next, writer, cancellation).ConfigureAwait(false);
    }

    /// <summary>Each step compares the progress, so that a deposed instance deletes nothing of its successor.</summary>
    private async Task<bool> TryDeleteAllAsync(string prefix, string progress, CancellationToken cancellation)
    {
        string pattern = Rights.Escape(prefix) + "*", cursor = "0";
        do
        {
            var page = await OwnRedis.CallAsync(
                client, database, keys => keys.ExecuteAsync("SCAN", cursor, "MATCH", pattern, "COUNT", KeysPerScan))
                .WaitAsync(cancellation).ConfigureAwait(false);
            cursor = (string)page[0]!;
            var writer = new KeyWriter(hashTag, isReset: true);
            foreach (var key in ((RedisKey[])page[1]!).Where(key => key != _key)) writer.KeyDelete(key);
            if (writer.Commands.Count > 0 && !await TryRunAsync(progress, progress, writer, cancellation).ConfigureAwait(false))
                return false;
        }
        while (cursor != "0");
        return true;
    }

    private async Task<bool> TryRunAsync(string? expected, string next, KeyWriter writer, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        RedisValue[] arguments = [expected ?? "", next, .. writer.Commands];
        var running = OwnRedis.CallAsync(
            client, database, keys => keys.ScriptEvaluateAsync(Script, [_key], arguments, CommandFlags.NoScriptCache));
        return (long)await running.WaitAsync(cancellation).ConfigureAwait(false) == 1;
    }
}
