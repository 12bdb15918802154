namespace Cluster.Scenarios.Workloads;

internal enum OperationKind
{
    Get,
    Set,
    SetIfAbsent,
    Delete,
    Increment,
    Append,
}

/// <summary>
/// One command on one key, as a client saw it. Histories omit definite rejections: their values are unique and must never be read.
/// </summary>
/// <param name="Begin">Taken before the command was sent. All clients share one clock.</param>
/// <param name="End">
/// Taken after the reply was read. <see cref="Never"/> means an unknown outcome: the command may take effect at any time or not at all.
/// </param>
/// <param name="Result">The reply, or null for nil. Meaningless if the outcome is unknown.</param>
internal sealed record Operation(int Client, OperationKind Kind, string Key, string? Argument, long Begin, long End, string? Result)
{
    public const long Never = long.MaxValue;

    public bool IsKnown => End != Never;

    public override string ToString() =>
        $"client {Client,2} {Kind} {Argument} -> {(IsKnown ? Result ?? "(nil)" : "?")} [{Begin}, {(IsKnown ? End : "…")}]";
}
