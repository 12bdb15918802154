using System.Runtime.InteropServices;

namespace Cluster.Commands.Protocol;

/// <summary>Builds the arguments of a command that no client has sent as such, like one that a script calls. Reusable.</summary>
internal sealed class ArgumentList
{
    private readonly ByteBuffer _bytes = new();
    private readonly List<ArgumentRange> _ranges = [];

    /// <summary>Valid until the list changes.</summary>
    public CommandArguments Arguments => new(_bytes.Span, CollectionsMarshal.AsSpan(_ranges));

    public void Add(scoped ReadOnlySpan<byte> argument)
    {
        _ranges.Add(new ArgumentRange(_bytes.Length, argument.Length));
        _bytes.Append(argument);
    }

    public void Clear()
    {
        _bytes.Reset();
        _ranges.Clear();
        if (_ranges.Capacity > 1024) _ranges.Capacity = 0;
    }
}
