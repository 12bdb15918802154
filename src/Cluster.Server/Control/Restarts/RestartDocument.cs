namespace Cluster.Server.Control.Restarts;

/// <summary>How far one node is with a restart.</summary>
/// <param name="Process">Changes with each start. Null if the node does not answer, or its release cannot restart itself.</param>
/// <param name="Version">Its release.</param>
internal sealed record RestartDocument(string Node, string? Process = null, string? Version = null)
{
    /// <summary>Why it does not restart, however long one waits.</summary>
    public string? Refusal { get; init; }

    /// <summary>With a refusal: only its operator or its application can restart it.</summary>
    public bool NeedsOperator { get; init; }

    /// <summary>Why it has no permit to stop now.</summary>
    public string? Obstacle { get; init; }

    /// <summary>Why writes would pause without it, even with a permit.</summary>
    public string? Pause { get; init; }

    /// <summary>The trial of its next program has not ended yet.</summary>
    public bool IsTrying { get; init; }

    /// <summary>In the reply to an order: the release of its next program, which has passed the trial.</summary>
    public string? NextVersion { get; init; }

    /// <summary>It has its permit, and stops.</summary>
    public bool IsRestarting { get; init; }

    /// <summary>What it has yet to do after its start; null once it is in service.</summary>
    public string? Pending { get; init; }
}
