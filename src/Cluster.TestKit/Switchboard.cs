namespace Cluster.TestKit;

/// <summary>Which nodes are cut off. A node is known by the port that the others dial. Thread-safe.</summary>
internal sealed class Switchboard
{
    private readonly Lock _lock = new();
    private readonly HashSet<int> _cutOff = [];
    private TaskCompletionSource _healed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>A connection has not shown which node dialled it.</summary>
    public bool HasUnknownCaller { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    public bool IsCutOff(int node)
    {
        lock (_lock) return _cutOff.Contains(node);
    }

    public void CutOff(int node)
    {
        if (HasUnknownCaller) throw new NotSupportedException("A node cannot be cut off while the nodes use TLS among themselves.");
        lock (_lock) _cutOff.Add(node);
    }

    public void Heal(int node)
    {
        lock (_lock)
        {
            _cutOff.Remove(node);
            _healed.SetResult();
            _healed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        }
    }

    /// <summary>Completes when neither is cut off.</summary>
    public async Task WhenConnectedAsync(int one, int other, CancellationToken cancellation)
    {
        while (NextHealing(one, other) is { } healing) await healing.WaitAsync(cancellation).ConfigureAwait(false);
    }

    private Task? NextHealing(int one, int other)
    {
        lock (_lock) return one != other && (_cutOff.Contains(one) || _cutOff.Contains(other)) ? _healed.Task : null;
    }
}
