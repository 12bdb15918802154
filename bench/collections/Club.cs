using LiteDB;

internal enum Role
{
    Rower,
    Coach,
}

internal sealed record Member
{
    public int Id { get; set; }

    public string? Name { get; set; }

    public string? Mail { get; set; }

    public int Age { get; set; }

    public bool IsActive { get; set; }

    public Role Role { get; set; }

    public DateTime Joined { get; set; }

    public Address Home { get; set; } = new();

    public List<string> Badges { get; set; } = [];

    public Dictionary<string, int> Scores { get; set; } = [];
}

internal sealed class Address
{
    public string? City { get; set; }
}

/// <summary>A later version of <see cref="Member"/>.</summary>
internal sealed class Slim
{
    public int Id { get; set; }

    public int Level { get; set; } = 2;
}

internal sealed class Ticket
{
    public Guid Id { get; set; }
}

internal sealed class Boat
{
    public int BoatId { get; set; }
}

internal sealed class Trip
{
    public int Id { get; set; }

    [BsonRef(nameof(Member))]
    public Member? Leader { get; set; }
}
