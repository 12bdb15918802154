using System.Text;
using Cluster.Commands.Protocol;

namespace Cluster.Server.Api.ConsoleRoutes;

/// <summary>
/// A pattern of keys as a person types it. Its backslashes may begin escapes, as the console shows names, or may be those of a name such
/// as C:\new. Its brackets may belong to a name too. A key matches if any of these readings fits.
/// </summary>
internal sealed class TypedPattern(string text)
{
    private static readonly char[] Ambiguous = ['\\', '['];

    /// <summary>A glob needs its doubled backslash as it is.</summary>
    private readonly byte[] _withEscapes = ByteText.Parse(text.Replace(@"\\", @"\\\\", StringComparison.Ordinal));
    private readonly byte[] _withBackslashes = Encoding.UTF8.GetBytes(text.Replace(@"\", @"\\", StringComparison.Ordinal));
    private readonly byte[] _name = Encoding.UTF8.GetBytes(text);

    /// <summary>For SCAN. It matches at least the keys of all readings.</summary>
    public byte[] Glob => text.IndexOfAny(Ambiguous) is >= 0 and var first ? Encoding.UTF8.GetBytes(text[..first] + "*") : _name;

    public bool Matches(ReadOnlySpan<byte> key) =>
        key.SequenceEqual(_name) || GlobPattern.Matches(_withEscapes, key) || GlobPattern.Matches(_withBackslashes, key);
}
