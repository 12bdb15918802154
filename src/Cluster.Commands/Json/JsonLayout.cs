namespace Cluster.Commands.Json;

/// <summary>The options of JSON.GET that put blanks into its text.</summary>
internal readonly ref struct JsonLayout
{
    public ReadOnlySpan<byte> Indent { get; init; }

    public ReadOnlySpan<byte> NewLine { get; init; }

    /// <summary>After each colon.</summary>
    public ReadOnlySpan<byte> Space { get; init; }

    /// <param name="text">Canonical.</param>
    public ReadOnlySpan<byte> Apply(Keyspace keys, ReadOnlySpan<byte> text)
    {
        if (Indent.IsEmpty && NewLine.IsEmpty && Space.IsEmpty) return text;
        var to = keys.RentBuffer();
        for (int at = 0, depth = 0; at < text.Length;)
        {
            char next = (char)text[at];
            bool opens = next is '[' or '{' && (char)text[at + 1] is not (']' or '}');
            int end = opens || next is ',' or ':' or ']' or '}' ? at + 1 : JsonText.EndOf(text, at);
            if (next is ']' or '}') BreakLine(keys, to, --depth);
            keys.NoteEntry(end - at + (next == ':' ? Space.Length : 0));
            to.Append(text[at..end]);
            if (next == ':') to.Append(Space);
            if (opens) depth++;
            if (opens || next == ',') BreakLine(keys, to, depth);
            at = end;
        }

        return to.Span;
    }

    private void BreakLine(Keyspace keys, ByteBuffer to, int depth)
    {
        long bytes = NewLine.Length + (long)depth * Indent.Length;
        ReplyBuffer.Admit(to.Length + bytes);
        keys.NoteEntry(bytes);
        to.Append(NewLine);
        for (int i = 0; i < depth; i++) to.Append(Indent);
    }
}
