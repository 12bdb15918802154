using System.Text;
using ClusterConnections;

namespace Cluster.Server.Api.Recovery;

/// <summary>A command that only reads, and the reply that it must still get.</summary>
/// <param name="Item">If the reply is an array: the index of the item that counts.</param>
/// <param name="Expected">A string, a number or nil.</param>
internal sealed record WriteGuard(KeyCommand Probe, int Item, RespReply Expected)
{
    public static WriteGuard Missing(byte[] name) => new(KeyCommand.Of("EXISTS", name), 0, new RespReply(':', [(byte)'0']));

    /// <param name="reply">A string, a number or nil, or an array of one of those.</param>
    public static WriteGuard Of(KeyCommand probe, RespReply reply) => new(probe, 0, reply.Items?[0] ?? reply);
}

/// <summary>
/// Commands on one key that take effect together, and only if all guards hold. A script checks and writes in one step, so no write of an
/// application can come between.
/// </summary>
internal sealed record GuardedWrite(byte[] Key, IReadOnlyList<WriteGuard> Guards, IReadOnlyList<KeyCommand> Commands)
{
    /// <summary>The arguments are the number of guards, the guards, and the commands. A command is its length and its words.</summary>
    private static readonly byte[] Script = Encoding.ASCII.GetBytes("""
        local at = 2
        local function command()
          local count = tonumber(ARGV[at])
          at = at + count + 1
          return unpack(ARGV, at - count, at - 1)
        end
        for _ = 1, tonumber(ARGV[1]) do
          local reply = redis.pcall(command())
          local item, kind, expected = tonumber(ARGV[at]), ARGV[at + 1], ARGV[at + 2]
          at = at + 3
          if type(reply) == 'table' then reply = reply[item + 1] end
          if kind == ':' then expected = tonumber(expected) elseif kind == '_' then expected = false end
          if reply ~= expected then
            if KEYS[2] then redis.call('DEL', KEYS[2]) end
            return 0
          end
        end
        while at <= #ARGV do redis.call(command()) end
        return 1
        """);

    /// <summary>A key in the same hash slot that the commands use up. It is deleted if a guard fails.</summary>
    public byte[]? Temporary { get; init; }

    /// <summary>Returns for each write whether its guards have held.</summary>
    public static bool[] RunAll(IKeyCommands cluster, int database, IEnumerable<GuardedWrite> writes)
    {
        var replies = cluster.Run(database, [.. writes.Select(write => write.ToCommand())]);
        return [.. replies.Select(reply => reply.IsError ? throw KeyRecoveryException.Refused(reply) : reply.Number == 1)];
    }

    private KeyCommand ToCommand()
    {
        byte[][] keys = Temporary is null ? [Key] : [Key, Temporary];
        List<object> words = ["EVAL", Script, keys.Length, .. keys, Guards.Count];
        foreach (var (probe, item, expected) in Guards)
            words.AddRange([probe.Words.Length, .. probe.Words, item, expected.Kind, expected.Bytes]);
        foreach (var command in Commands) words.AddRange([command.Words.Length, .. command.Words]);
        return new KeyCommand(Key, KeyCommand.WordsOf(words));
    }
}
