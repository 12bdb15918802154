using System.Text;

namespace Cluster.Bench.Compare.Load;

/// <summary>One connection with at most one request under way. A request is a pipeline of commands.</summary>
internal abstract class Client(Connection connection) : IDisposable
{
    private string? _firstError;

    public Connection Connection => connection;

    /// <summary>The first reply that was not the expected one.</summary>
    public virtual string? FirstError => _firstError;

    /// <summary>Sends one command for each key.</summary>
    public abstract void Send(ReadOnlySpan<int> keys);

    /// <summary>Consumes the input. Returns how many of the commands succeeded, or null while replies are missing.</summary>
    public abstract int? TakeReplies(ReadOnlySpan<int> keys);

    public void Dispose() => connection.Dispose();

    protected void NoteError(ReadOnlySpan<byte> reply) =>
        _firstError ??= Encoding.ASCII.GetString(reply[..Math.Min(reply.Length, 100)]).ReplaceLineEndings(" ").Trim();
}
