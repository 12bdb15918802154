using System.Text.Json.Serialization;
using Cluster.Server.Control.Health;

namespace Cluster.Server.Control.Keys;

/// <param name="Kind">secret, authority or credentials.</param>
/// <param name="Finish">The clients have both authorities, so the old one may end.</param>
/// <param name="Authority">Certificates and key in PEM format. Without it the cluster makes one.</param>
/// <param name="FromEnvironment">No keys: each node finds its credentials as the cloud's own tools do.</param>
/// <param name="AllowFewerRights">Takes credentials also if the store denies them something that it allows the present ones.</param>
/// <param name="Held">With Finish: the SHA-256 of each certificate in the caller's file for clients, in hexadecimal.</param>
internal sealed record RotationRequest(
    string Kind, bool? Finish = null, string? Authority = null, string? AccessKey = null, string? SecretKey = null,
    bool? FromEnvironment = null, bool? AllowFewerRights = null, string[]? Held = null)
{
    /// <summary>For a move of the archive: the store that keeps the present credentials.</summary>
    [JsonIgnore]
    public string? FormerUrl { get; init; }

    public override string ToString() => Kind;
}

/// <summary>The last rotation of each kind, and what the operator has yet to do. It holds no key.</summary>
/// <param name="Credentials">Only in the reply to an order for that kind.</param>
internal sealed record KeysDocument(KeysDocument.RotationRow[] Rotations, string[] Advice, CredentialsOutcome? Credentials = null)
{
    /// <param name="Stage">accept, pause, use, end or done.</param>
    /// <param name="WaitsFor">Each node that has not taken that stage, with the cause.</param>
    /// <param name="Cancelled">Present if the stages lead back to the old key.</param>
    public sealed record RotationRow(string Kind, string Stage, string[] WaitsFor, bool? Cancelled = null);
}

/// <summary>What a node tells another about one kind of keys.</summary>
/// <param name="Obstacle">Why it cannot rotate them.</param>
/// <param name="Taken">The id and the stage that are durable and in force on it.</param>
/// <param name="Problem">Why it has not taken the stored stage.</param>
internal sealed record KeyReport(string? Obstacle = null, string? Taken = null, string? Problem = null);
