namespace Cluster.Feed;

public sealed class FeedClientOptions
{
    /// <summary>A user with the ACL rule feed:SLOT. It gets only the keys that it may read.</summary>
    public string User { get; init; } = "default";

    /// <summary>Null sends no credentials.</summary>
    public string? Password { get; init; }

    /// <summary>How long the client tries the nodes in turn before it fails with <see cref="FeedError.Unavailable"/>.</summary>
    public TimeSpan RetryFor { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// The consumer also applies "setrange" and "lrem", and a "flush" with a new copy at any time. <see cref="FeedClient.CreateAsync"/>
    /// then makes a slot of edits if the cluster can, with which a write costs only the size of its change. Without it, a reading
    /// fails at the first such change.
    /// </summary>
    public bool TakesEdits { get; init; }

    /// <summary>
    /// <see cref="FeedClient.CreateAsync"/> makes a slot for only this source instead of all keys. The user also needs
    /// the right to read it. A reading does not need this option.
    /// </summary>
    public FeedSource? Source { get; init; }

    /// <summary>For a private certificate authority, for example. The client does not dispose it.</summary>
    public HttpMessageHandler? Handler { get; init; }

    /// <summary>Gets the former and the present node.</summary>
    internal Action<Uri, Uri>? Moved { get; init; }

    /// <summary>The command line uses this client too, and wants a node's own advice.</summary>
    internal bool AdvisesDevelopers { get; init; }

    /// <summary>For the command line: a change has only the line that the node has sent, with documents as JSON.</summary>
    internal bool KeepsLines { get; init; }

    /// <summary>For subscriptions: a slow consumer gets the rest of a copy from a temporary file. This returns its path.</summary>
    internal Func<string>? CreateSpoolFile { get; init; }
}

/// <summary>Where a reading begins and ends.</summary>
[Flags]
public enum FeedRange
{
    /// <summary>Without a cursor it begins with a copy. It never ends.</summary>
    All = 0,

    /// <summary>Without a cursor it begins with the next write.</summary>
    FromNow = 1,

    /// <summary>It ends once it has delivered every write that was acknowledged before it began.</summary>
    UntilNow = 2,

    /// <summary>Without a cursor it begins with a copy, also on a slot of the kind consumer or archiver.</summary>
    FromCopy = 4,
}
