namespace Microsoft.EntityFrameworkCore;

/// <summary>How far a copy has come in one table.</summary>
/// <param name="Rows">The rows of that table that are copied so far.</param>
/// <param name="IsVerified">The table has the same rows in both databases. This is its last report.</param>
public sealed record CopyProgress(string Table, long Rows, bool IsVerified);
