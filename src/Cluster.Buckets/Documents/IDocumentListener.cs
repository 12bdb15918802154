namespace Cluster.Buckets.Documents;

/// <summary>Hears of the changes of the one open transaction, for a feed. It is called by the bucket's writer.</summary>
internal interface IDocumentListener
{
    /// <summary>What it has heard before was committed or rolled back.</summary>
    void BeginTransaction();

    /// <summary>The next of the writes that share the transaction begins.</summary>
    void BeginWrite();

    /// <summary>That write has had no effect.</summary>
    void UndoWrite();

    /// <summary>An empty span stands for no document.</summary>
    /// <param name="collection">Null for the bucket's own documents.</param>
    void Changed(string? collection, ReadOnlySpan<byte> before, ReadOnlySpan<byte> after);

    void Dropped(string collection);

    /// <summary>A conversion has replaced the bucket's own documents by collections.</summary>
    void Converted();
}
