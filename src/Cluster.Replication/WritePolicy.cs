namespace Cluster.Replication;

/// <summary>When a write is acknowledged (R10). docs/guarantees.md lists what each policy survives.</summary>
internal readonly record struct WritePolicy(CommitPolicy Kind, int Count)
{
    /// <summary>The upper limit of the count for ack-n and regions.</summary>
    public const int CountMax = 64;

    public static readonly WritePolicy Quorum = new(CommitPolicy.Quorum, 0);
    public static readonly WritePolicy Local = new(CommitPolicy.Local, 0);
    public static readonly WritePolicy All = new(CommitPolicy.All, 0);

    /// <summary>Durable at the leader and at <paramref name="others"/> other voters.</summary>
    public static WritePolicy AckN(int others) => new(CommitPolicy.AckN, others);

    /// <summary>Committed, and durable in <paramref name="regions"/> regions.</summary>
    public static WritePolicy Regions(int regions) => new(CommitPolicy.Regions, regions);

    public static implicit operator WritePolicy(CommitPolicy kind) => new(kind, 0);

    /// <summary>The reply waits for the commit of the write's record. That commit also confirms what the command read (R7).</summary>
    public bool WaitsForCommit => Kind is CommitPolicy.Quorum or CommitPolicy.All or CommitPolicy.Regions or CommitPolicy.Default;

    /// <summary>Whether a batch may carry this policy.</summary>
    public bool IsValid => Kind switch
    {
        CommitPolicy.AckN or CommitPolicy.Regions => Count is >= 1 and <= CountMax,
        _ => Kind <= CommitPolicy.Regions && Count == 0,
    };

    /// <summary>Replaces the default policy with the configured one.</summary>
    public WritePolicy Or(WritePolicy configured) => Kind == CommitPolicy.Default ? configured : this;

    /// <summary>A quorum in place of a policy that asks for fewer copies. No failover loses a write under the result (G14).</summary>
    internal WritePolicy OrQuorum(int voters) =>
        this == Local || (Kind == CommitPolicy.AckN && Count < Math.Max(2, voters / 2)) ? Quorum : this;

    /// <summary>`local`, `quorum`, `all`, `ack-n N` or `regions N`, as <see cref="ToString"/> writes them.</summary>
    public static bool TryParse(string text, out WritePolicy policy)
    {
        policy = text switch
        {
            "quorum" => Quorum,
            "local" => Local,
            "all" => All,
            _ => WithNumber(text, "ack-n ", CommitPolicy.AckN).Or(WithNumber(text, "regions ", CommitPolicy.Regions)),
        };
        return policy != default;
    }

    private static WritePolicy WithNumber(string text, string name, CommitPolicy kind) =>
        text.StartsWith(name, StringComparison.Ordinal)
        && int.TryParse(text.AsSpan(name.Length), System.Globalization.NumberStyles.None, System.Globalization.CultureInfo.InvariantCulture,
            out int count)
        && new WritePolicy(kind, count) is { IsValid: true } policy
            ? policy
            : default;

    public override string ToString() => Kind switch
    {
        CommitPolicy.AckN => $"ack-n {Count}",
        CommitPolicy.Regions => $"regions {Count}",
        _ => Kind.ToString().ToLowerInvariant(),
    };
}

/// <summary>The voters (all), other voters (ack-n) or regions that a policy needs, and those that there are.</summary>
internal readonly record struct PolicyShortage(CommitPolicy Kind, int Needed, int Available)
{
    public static readonly PolicyShortage None;

    public bool IsNone => Needed == 0;

    /// <summary>The configuration has enough of them.</summary>
    private bool IsOutage { get; init; }

    /// <summary>The one rule by which a leader admits a write, and by which the verdict on health foretells that.</summary>
    internal static PolicyShortage Of(WritePolicy policy, PolicyCopies configured, PolicyCopies reachable)
    {
        var (needed, existing, reached) = policy.Kind switch
        {
            CommitPolicy.All => (configured.Voters, configured.Voters, reachable.Voters),
            CommitPolicy.AckN => (policy.Count, configured.Others, reachable.Others),
            CommitPolicy.Regions => (policy.Count, configured.Regions, reachable.Regions),
            _ => (0, 0, 0),
        };
        return existing < needed ? new PolicyShortage(policy.Kind, needed, existing) : OfReachable(policy.Kind, needed, reached);
    }

    internal static PolicyShortage OfReachable(CommitPolicy kind, int needed, int reachable) =>
        reachable >= needed ? None : new PolicyShortage(kind, needed, reachable) { IsOutage = true };

    public override string ToString() => Kind switch
    {
        CommitPolicy.Regions => $"regions {Needed} needs voters in {Needed} regions",
        CommitPolicy.All => $"all needs {Needed} voters",
        _ => $"ack-n {Needed} needs {Needed} voters beside the leader",
    } + (IsOutage ? $", but only {Available} can be reached: CLUSTER PLACEMENT lists unreachable nodes" : $", there are {Available}");
}
