namespace Cluster.Server.Redis.Steering;

/// <summary>What a node tells the others about one client.</summary>
[Flags]
internal enum Claims
{
    None = 0,

    /// <summary>A socket is open. That proves nothing, because a proxy keeps it open for a client that has gone.</summary>
    Connected = 1,

    /// <summary>The node has told the client that it is its primary.</summary>
    Primary = 2,

    /// <summary>That primary has just received something from the client.</summary>
    Heard = 4,

    /// <summary>The client has just asked that primary for its role. Only nodes of 0.6.0 read it, as their proof.</summary>
    Asked = 8,

    /// <summary>The client has asked for the role, and the node holds its answer back.</summary>
    Waiting = 16,

    /// <summary>That primary has seen the reader of this claim waiting, and has had a sign of the client since.</summary>
    Vouches = 32,

    /// <summary>That primary cannot move its client, and will not say replica while it claims this. The other nodes yield to it.</summary>
    Stays = 64,
}

internal readonly record struct NodeClaims(Guid Node, Claims Claims);
