using Cluster.Server.Api.Recovery;

namespace Cluster.Node.Verbs.RedisKeys;

/// <summary>Gathers guarded writes for one pipeline, and tells each whether its guards have held.</summary>
internal sealed class WriteQueue(IKeyCommands cluster, int database)
{
    private readonly List<(GuardedWrite Write, Action<bool> Ended)> _waiting = [];

    public KeyWriter Writer { get; } = new(cluster, database);

    public void Add(GuardedWrite write, Action<bool> ended)
    {
        _waiting.Add((write, ended));

        // Its temporary key must not expire while further large keys are built.
        if (write.Temporary is not null) Flush();
    }

    public void Flush()
    {
        var waiting = _waiting.ToList();
        _waiting.Clear();
        bool[] outcomes = GuardedWrite.RunAll(cluster, database, waiting.Select(item => item.Write));
        foreach (var (item, isDone) in waiting.Zip(outcomes)) item.Ended(isDone);
    }
}
