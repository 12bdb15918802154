namespace Cluster.Server.Users;

/// <summary>What a route needs of its caller (docs/operations/security.md).</summary>
internal enum Right
{
    /// <summary>Nobody has it, so a route that names no right is closed.</summary>
    Unset,

    /// <summary>No guard applies. Load balancers and kubelets have neither credentials nor TLS.</summary>
    Probe,

    /// <summary>Needs no credentials.</summary>
    Public,

    /// <summary>Any caller that the port admits.</summary>
    SignedIn,
    Metrics,
    View,
    Admin,

    /// <summary>Viewing as a user of the client port. The route itself applies that user's rules on commands and keys.</summary>
    Keys,

    // These hold for the slot, bucket or SQLite database that the route names.
    Feed,
    ReadBucket,
    WriteBucket,
    ReadDatabase,
    WriteDatabase,
}
