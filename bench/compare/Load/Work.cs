namespace Cluster.Bench.Compare.Load;

/// <summary>The reply that counts as a success.</summary>
internal enum Expected
{
    Ok,

    /// <summary>The value that a SET of the same size wrote for that key.</summary>
    Value,
    Integer,
    Text,
    List,
}

/// <summary>What the clients of one measurement send.</summary>
/// <param name="Command">
/// Words, in which <c>#</c> is the number of a random key and <c>?</c> another random number. VALUE begins with the key's number.
/// </param>
internal sealed record Work(string Name, string Command, Expected Expected)
{
    public const string KeyPrefix = "bench:";
    public const int Digits = 12;

    public static readonly Work Set = new("SET", $"SET {KeyPrefix}# VALUE", Expected.Ok);
    public static readonly Work Get = new("GET", $"GET {KeyPrefix}#", Expected.Value);

    public int Keys { get; init; } = 100_000;

    public int ValueBytes { get; init; } = 100;

    public int Clients { get; init; } = 50;

    /// <summary>A client sends this many commands at once, and waits for all their replies.</summary>
    public int Pipeline { get; init; } = 1;

    /// <summary>Requests fall due at this rate, whatever the server does. At 0, a client sends as soon as it has its replies.</summary>
    public int PerSecond { get; init; }

    /// <summary>Above 0, one in this many requests of each client has SETs in place of its commands.</summary>
    public int RequestsPerWrite { get; init; }

    /// <summary>Every key is sent once, however long that takes.</summary>
    public bool IsFill { get; init; }

    /// <summary>Sends the work to the first address for that long, in place of <see cref="Command"/>.</summary>
    public Func<Target, Work, TimeSpan, Sample>? Library { get; init; }

    public Work Pipelined() => this with { Name = $"{Name} ×16", Pipeline = 16 };

    public Work From(int clients) => this with { Name = $"{Name}, {clients} client{(clients == 1 ? "" : "s")}", Clients = clients };

    public Work WithWrites(int oneIn) => this with { Name = $"{Name}, 1 in {oneIn} a SET", RequestsPerWrite = oneIn };

    public Work At(int perSecond) => this with { Name = $"{Name} at {perSecond:N0}/s", PerSecond = perSecond };

    public Work AsFill() => this with { IsFill = true, Clients = 16, Pipeline = 64, PerSecond = 0 };

    /// <summary>Fills the first <see cref="Digits"/> bytes.</summary>
    public static void WriteNumber(Span<byte> target, int number)
    {
        for (int i = Digits - 1; i >= 0; i--, number /= 10) target[i] = (byte)('0' + number % 10);
    }

    public bool IsValueOf(int key, ReadOnlySpan<byte> value)
    {
        Span<byte> number = stackalloc byte[Digits];
        WriteNumber(number, key);
        return value.Length == ValueBytes && value.StartsWith(number);
    }
}
