using System.Text;
using Cluster.Storage.Archive.Age;

namespace Cluster.ObjectStores.Age;

/// <summary>
/// Parses a header byte by byte, without reading past its end. Accepts only canonical encodings and at most <see cref="BytesMax"/>.
/// </summary>
internal sealed class AgeHeaderParser(Func<int> nextByte)
{
    /// <summary>Thousands of recipients stay below it.</summary>
    private const int BytesMax = 1 << 20;

    private readonly MemoryStream _text = new();
    private int _lineStart;

    public List<AgeStanza> Stanzas { get; } = [];

    public byte[] Mac { get; } = new byte[AgeHeader.MacBytes];

    /// <summary>The bytes that the MAC covers.</summary>
    public ReadOnlySpan<byte> Text => _text.GetBuffer().AsSpan(0, _lineStart + AgeHeader.End.Length);

    public void Parse()
    {
        if (!Line().SequenceEqual(Encoding.ASCII.GetBytes(AgeHeader.VersionLine)))
            throw Error("not an age file of version 1");
        while (true)
        {
            var line = Line();
            if (line.StartsWith("-> "u8))
                Stanza(line[AgeHeader.StanzaStart.Length..]);
            else if (line.StartsWith("---"u8))
                break;
            else
                throw Error("a header line is neither a stanza nor the MAC");
        }

        var end = Ascii(_lineStart);
        if (end[AgeHeader.End.Length..] is not [(byte)' ', .. var text] || AgeBase64.Decode(text) is not { Length: AgeHeader.MacBytes } mac)
            throw Error("the header's MAC is malformed");
        mac.AsSpan().CopyTo(Mac);
        if (Stanzas.Count == 0)
            throw Error("the header has no recipient stanza");
        foreach (var stanza in Stanzas)
        {
            if (stanza.Arguments[0] == AgeStanza.ScryptType && Stanzas.Count > 1)
                throw Error("a passphrase cannot be combined with other recipients");
        }
    }

    private void Stanza(ReadOnlySpan<byte> line)
    {
        var arguments = new List<string>();
        foreach (var part in Encoding.Latin1.GetString(line).Split(' '))
        {
            if (part.Length == 0 || part.AsSpan().ContainsAnyExceptInRange('\x21', '\x7E'))
                throw Error("a stanza has an invalid argument");
            arguments.Add(part);
        }

        var body = new MemoryStream();
        while (true)
        {
            var text = Line();
            if (text.Length > AgeHeader.BodyColumns || AgeBase64.Decode(text) is not { } decoded)
                throw Error("a stanza has an invalid body");
            body.Write(decoded);
            if (text.Length < AgeHeader.BodyColumns)
                break;
        }

        Stanzas.Add(new AgeStanza(arguments, body.ToArray()));
    }

    /// <summary>Returns the next line without its terminator. Valid until the next call.</summary>
    private ReadOnlySpan<byte> Line()
    {
        _lineStart = (int)_text.Length;
        while (true)
        {
            var next = nextByte();
            if (next < 0)
                throw Error("the header is truncated");
            if (_text.Length >= BytesMax)
                throw Error("the header is too long");
            _text.WriteByte((byte)next);
            if (next == '\n')
                return Ascii(_lineStart);
        }
    }

    private ReadOnlySpan<byte> Ascii(int start) => _text.GetBuffer().AsSpan(start, (int)_text.Length - start - 1);

    private static AgeException Error(string reason) => new(AgeProblem.Header, reason);
}
