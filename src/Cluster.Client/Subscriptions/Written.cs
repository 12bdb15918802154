namespace Cluster.Client.Subscriptions;

/// <summary>What a handler writes to. Its own source must not deliver that, or each write could cause the next one.</summary>
internal abstract record Written
{
    public sealed record Key(int Database, byte[] Name) : Written;

    public sealed record Collection(string Store, string? Name) : Written;

    public sealed record Table(string Database, string? Name) : Written;
}
