using MongoDB.Bson;

namespace Cluster.Bench.Buckets;

internal sealed record Package(int Id, string Name, string Section, long Size, byte[] Bson);

/// <summary>The stanzas of a package index as documents. Beyond its end they repeat, each copy with another name and size.</summary>
internal sealed class DebianPackages
{
    private readonly List<byte[]> _stanzas = [];

    public DebianPackages(TextReader index)
    {
        var stanza = new BsonDocument("_id", 0);
        while (index.ReadLine() is { } line)
        {
            if (line.StartsWith(' ')) stanza[stanza.ElementCount - 1] += line;
            else if (line.Split(": ", 2) is [var name, var value]) stanza[name] = value;
            if (line.Length > 0) continue;
            if (stanza.Contains("Size") && stanza.Contains("Section")) _stanzas.Add(stanza.ToBson());
            stanza = new BsonDocument("_id", 0);
        }
    }

    public int Count => _stanzas.Count;

    public Package At(int id)
    {
        var document = MongoDB.Bson.Serialization.BsonSerializer.Deserialize<BsonDocument>(_stanzas[id % Count]);
        var (name, size) = ($"{document["Package"]}:{id / Count}", document["Size"].ToInt64() + id / Count);
        document.Set("_id", id).Set("Package", name).Set("Size", size);
        return new Package(id, name, document["Section"].AsString, size, document.ToBson());
    }
}
