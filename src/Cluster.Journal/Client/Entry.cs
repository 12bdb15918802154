namespace Akka.Persistence.Replicated.Client;

/// <summary>An entry of a series (docs/formats/journal.md). Its methods take the fields from the front of its value.</summary>
internal struct Entry(long number, ReadOnlyMemory<byte> value)
{
    public readonly long Number => number;

    public ReadOnlyMemory<byte> Rest { get; private set; } = value;

    public static List<Entry> ReadAll(byte[] bytes)
    {
        List<Entry> entries = [];
        for (var page = new Entry(0, bytes); !page.Rest.IsEmpty;)
            entries.Add(new Entry(page.TakeNumber(), page.Take(page.TakeNumber() / 2)));
        return entries;
    }

    public long TakeNumber()
    {
        var bytes = Rest.Span;
        long taken = 0;
        int at = 0;
        do taken |= (bytes[at] & 0x7fL) << (7 * at);
        while (bytes[at++] >= 0x80);
        Rest = Rest[at..];
        return taken;
    }

    public string TakeText() => Request.Utf8.GetString(Take(TakeNumber()).Span);

    public ReadOnlyMemory<byte> Take(long count)
    {
        var taken = Rest[..(int)count];
        Rest = Rest[(int)count..];
        return taken;
    }
}
