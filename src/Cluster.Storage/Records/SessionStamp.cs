namespace Cluster.Storage.Records;

/// <summary>The client session that wrote a record, and the write's sequence number. Check <see cref="IsPresent"/> first.</summary>
internal readonly record struct SessionStamp(Guid Id, long Sequence)
{
    public static readonly SessionStamp None;

    public bool IsPresent => Id != Guid.Empty;
}
