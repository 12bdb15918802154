using System.Runtime.InteropServices;
using System.Text;
using Cluster.Commands.Protocol;
using Cluster.Server.Redis.Commands;

namespace Cluster.Server.Redis.Diagnostics;

/// <summary>
/// The command that stands for its round in the slow log. A round's commands are answered together, so it is not known which one was slow.
/// The first one whose cost can grow with the data is taken, or else the first of all. So a round copies at most two.
/// </summary>
internal sealed class CommandSample
{
    private const int ArgumentsMax = 32;
    private const int ArgumentBytesMax = 128;

    private readonly ByteBuffer _bytes = new();
    private readonly List<int> _lengths = [];
    private CommandSpec? _spec;
    private int _count;

    public bool IsEmpty => _spec is null;

    public void Clear() => _spec = null;

    public void Offer(CommandSpec spec, CommandArguments arguments)
    {
        if (_spec is not null && (!spec.MayBeSlow || _spec.MayBeSlow)) return;
        (_spec, _count) = (spec, arguments.Count);
        _bytes.Clear();
        _lengths.Clear();
        int kept = _count <= ArgumentsMax ? _count : ArgumentsMax - 1;
        for (int i = 0; i < kept; i++)
        {
            _lengths.Add(arguments[i].Length);
            _bytes.Append(arguments[i][..Math.Min(arguments[i].Length, ArgumentBytesMax)]);
        }
    }

    /// <summary>The arguments, shortened and without passwords, with one character per byte.</summary>
    public string[] Describe()
    {
        var words = new List<string>();
        int offset = 0;
        foreach (int length in CollectionsMarshal.AsSpan(_lengths))
        {
            int kept = Math.Min(length, ArgumentBytesMax);
            string text = Encoding.Latin1.GetString(_bytes.Span.Slice(offset, kept));
            words.Add(IsSecret(words) ? "(redacted)" : kept < length ? $"{text}... ({length - kept} more bytes)" : text);
            offset += kept;
        }

        if (_count > words.Count) words.Add($"... ({_count - words.Count} more arguments)");
        return [.. words];
    }

    private bool IsSecret(List<string> before) => _spec!.Name switch
    {
        "auth" => before.Count >= 1,
        "hello" or "acl|setuser" or "acl|getuser" or "acl|deluser" => before.Count >= 2,
        "config|set" => before is [.., var name]
            && (name.Contains("pass", StringComparison.OrdinalIgnoreCase) || name.Contains("auth", StringComparison.OrdinalIgnoreCase)),
        _ => false,
    };
}
