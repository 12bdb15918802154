using System.Text.Json.Serialization;

namespace Cluster.Twins.Documents.Pairs;

/// <summary>What all versions share. A version adds a Name, and members whose stored names begin with "only".</summary>
internal abstract class Entry<TId, TValue>
{
    public TId Id { get; set; } = default!;

    /// <summary>The id as a plain number.</summary>
    public int Number { get; set; }

    public TValue Value { get; set; } = default!;
}

internal interface IVersion
{
    string Name { get; set; }

    /// <summary>Gives a new object its parts, and the members that only this version has.</summary>
    void Fill(Random random);

    /// <summary>Changes the parts, but no member that only this version has.</summary>
    void Edit(Random random);
}

internal sealed record OlderPart(int Size, int OnlyOlder);

internal sealed record NewerPart(int Size, int OnlyNewer);

internal class Older<TId, TValue> : Entry<TId, TValue>, IVersion
{
    public string Name { get; set; } = "";

    public int OnlyOlder { get; set; }

    public OlderPart Part { get; set; } = new(0, 0);

    public List<OlderPart> Parts { get; set; } = [];

    public virtual void Fill(Random random)
    {
        OnlyOlder = random.Next(1, 9);
        Part = new(1, random.Next(1, 9));
        Parts = [new(2, random.Next(1, 9))];
    }

    public void Edit(Random random)
    {
        Part = Part with { Size = random.Next(9) };
        if (random.OneIn(4)) Parts.Add(new(random.Next(9), 1));
        if (random.OneIn(8)) Parts[0] = Parts[0] with { Size = Parts[0].Size + 1 };
    }
}

internal abstract class Newer<TId, TValue> : Entry<TId, TValue>
{
    public int OnlyNewer { get; set; }

    public NewerPart Part { get; set; } = new(0, 0);

    public List<NewerPart> Parts { get; set; } = [];

    public void Fill(Random random)
    {
        OnlyNewer = random.Next(1, 9);
        Part = new(1, random.Next(1, 9));
        Parts = [new(2, random.Next(1, 9))];
    }

    public void Edit(Random random)
    {
        Part = Part with { Size = random.Next(9) };
        if (random.OneIn(4)) Parts.Add(new(random.Next(9), 1));
        if (random.OneIn(8)) Parts[0] = Parts[0] with { Size = Parts[0].Size + 1 };
    }
}

internal sealed class Plain<TId, TValue> : Newer<TId, TValue>, IVersion
{
    public string Name { get; set; } = "";
}

internal sealed class WithSetter<TId, TValue> : Newer<TId, TValue>, IVersion
{
    public string Name { get; set => field = value.Trim(); } = "";
}

internal sealed class WithHook<TId, TValue> : Newer<TId, TValue>, IVersion, IJsonOnDeserialized
{
    public string Name { get; set; } = "";

    public void OnDeserialized()
    {
        if (Name == "") Name = "ada";
    }
}

internal sealed class Respelled<TId, TValue> : Newer<TId, TValue>, IVersion
{
    [JsonPropertyName("Name")]
    public string Name { get; set; } = "";
}

[JsonDerivedType(typeof(Dog), "dog")]
[JsonDerivedType(typeof(Cat), "cat")]
internal class Pet : Older<int, string>;

/// <summary>The newer version opens the collection of pets with this class.</summary>
internal sealed class Dog : Pet
{
    public int OnlyNewer { get; set; }

    public override void Fill(Random random)
    {
        base.Fill(random);
        OnlyNewer = random.Next(1, 9);
    }
}

internal sealed class Cat : Pet;
