namespace Cluster.Server.PageLogs;

/// <summary>One committed state of what a slot follows, in this node's copy of the database or bucket.</summary>
internal interface ISourceState : IDisposable
{
    /// <summary>The last entry of the page log that it has.</summary>
    long Position { get; }

    /// <summary>For scratch files.</summary>
    string Folder { get; }

    /// <summary>The followed tables that exist.</summary>
    IEnumerable<string> Tables { get; }

    /// <summary>Blocks.</summary>
    void WriteTo(CopyWriter to);
}
