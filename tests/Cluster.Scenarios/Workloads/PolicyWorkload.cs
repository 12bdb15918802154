using Cluster.Scenarios.Harness;

namespace Cluster.Scenarios.Workloads;

/// <summary>
/// Blind writes under one commit policy. Named writes are retried after -UNKNOWN. The reply to a retry carries the same guarantee.
/// </summary>
internal sealed class PolicyWorkload(string prefix, int seed, string policy, ClusterHistory history) : Workload(seed)
{
    public static readonly string[] Policies = ["local", "ack-n 1", "ack-n 2", "quorum", "all", "regions 2"];

    private readonly string _label = policy.Replace(' ', '-');
    private readonly List<WrittenKey> _keys = [];
    private RespClient? _withPolicy;
    private int _repeated;

    public override async Task<IEnumerable<string>> JudgeAsync(RespClient reader, Tally tally)
    {
        await ReadAllAsync(reader, _keys);
        tally.Add($"policy.{_label}.acknowledged", _keys.Count(key => key.Write.IsAcknowledged));
        tally.Add($"policy.{_label}.lost", _keys.Count(key => key.FirstMiss is not null));
        tally.Add("policy.repeated", _repeated);
        return _keys.Select(new PolicyChecker(policy, history).Check).OfType<string>();
    }

    protected override async Task StepAsync(RespClient connection)
    {
        if (_withPolicy != connection && !(await CallAsync(connection, ["CLUSTER", "POLICY", .. policy.Split(' ')])).IsOk) return;
        _withPolicy = connection;
        if (_keys.Count > 0 && Random.Next(4) == 0) await ReadAsync(connection, _keys[^1]);

        string? session = null;
        if (Random.Next(2) == 0 && await CallAsync(connection, "CLUSTER", "SESSION", "NEW") is { Kind: not ReplyKind.Error } id)
        {
            session = id.Text;
            if (!await NameAsync(connection, session)) return;
        }

        string name = $"{prefix}:{_label}:{_keys.Count}";
        var write = new TimedWrite();
        _keys.Add(new WrittenKey(name, write));
        await WriteAsync(connection, write, "SET", name, name);
        if (session is null || write.IsAcknowledged || write.IsRefused || !await NameAsync(connection, session)) return;
        _repeated++;
        await WriteAsync(connection, write, "SET", name, name);
    }

    private static async Task<bool> NameAsync(RespClient connection, string session) =>
        (await CallAsync(connection, "CLUSTER", "SESSION", session, "1")).IsOk;
}
