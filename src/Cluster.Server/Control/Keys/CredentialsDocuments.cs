using Cluster.ObjectStores.Stores;

namespace Cluster.Server.Control.Keys;

/// <param name="Url">The archive to try them on. Empty for none.</param>
internal sealed record CredentialsTrialRequest(string Url, StoreKeys Keys);

/// <summary>What one node has found by trying credentials on the archive.</summary>
/// <param name="Failure">Why its archiver would not work with them.</param>
/// <param name="Lost">The protections that its archiver has now, and would lack.</param>
/// <param name="IsUnchanged">Its archiver uses them already.</param>
/// <param name="IsReplaced">An earlier rotation has replaced them.</param>
internal sealed record CredentialsTrial(string? Failure, string[] Lost, bool IsUnchanged, bool IsReplaced);

/// <summary>What the operator must know about an order for credentials that was accepted.</summary>
/// <param name="Unchanged">The nodes that had them before.</param>
/// <param name="Lost">The protections that the archivers lack from now on.</param>
internal sealed record CredentialsOutcome(string[] Unchanged, string[] Lost);
