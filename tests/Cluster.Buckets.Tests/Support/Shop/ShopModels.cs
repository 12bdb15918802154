namespace Cluster.Buckets.Tests.Shop;

/// <summary>The members that all types of the shop have, so that only its collection tells the type of a document.</summary>
public abstract class Item
{
    public string? Name { get; set; }

    public int Count { get; set; }

    public decimal Price { get; set; }

    public DateTime Created { get; set; }

    public DateTime? Due { get; set; }

    public DateTimeOffset At { get; set; }

    public List<string> Tags { get; set; } = [];

    public List<DateTime> Visits { get; set; } = [];

    public Dictionary<string, string> Notes { get; set; } = [];

    public int Twice => 2 * Count;
}

public sealed record OldAddress(string City, string? Fax);

public sealed record NewAddress(string City, int Floor = 3);

public sealed class OldCustomer : Item
{
    public int Id { get; set; }

    public string? Fax { get; set; }

    public OldAddress Address { get; set; } = new("", null);
}

/// <summary>Has lost Fax, also in its address, and has gained members.</summary>
public sealed class NewCustomer : Item
{
    public int Id { get; set; }

    public bool Notified { get; set; }

    public int Level { get; set; } = 2;

    public DateTime Seen { get; set; } = new(2026, 10, 25);

    public NewAddress Address { get; set; } = new("");
}

public sealed class OldSession : Item
{
    public Guid Id { get; init; }
}

public sealed class NewSession : Item
{
    public Guid Id { get; init; }

    public bool Notified { get; set; } = true;

    public int? Level { get; set; }
}

public sealed class Product : Item
{
    public long Id { get; init; }

    public int Level { get; set; }
}
