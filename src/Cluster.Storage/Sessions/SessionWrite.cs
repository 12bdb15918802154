namespace Cluster.Storage.Sessions;

/// <summary>
/// The session, sequence number and opaque reply to store in a record. The replies of several records with one sequence number are
/// concatenated. Absent unless its stamp is present.
/// </summary>
internal readonly ref struct SessionWrite(SessionStamp stamp, ReadOnlySpan<byte> reply)
{
    public SessionStamp Stamp { get; } = stamp;

    public bool IsPresent => Stamp.IsPresent;

    /// <summary>False if the reply is too long to store.</summary>
    public bool IsKept { get; } = reply.Length <= SessionLimits.ReplyBytesMax;

    /// <summary>Empty if it is not kept.</summary>
    public ReadOnlySpan<byte> Reply { get; } = reply.Length <= SessionLimits.ReplyBytesMax ? reply : default;
}
