using System.Buffers.Binary;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using MongoDB.Bson;

namespace Cluster.Buckets.Queries;

/// <summary>A tree of the field names to pick or to omit. It applies to each element of an array.</summary>
internal sealed class Projection(bool picks)
{
    private readonly List<(byte[] Name, Projection Below)> _fields = [];
    private bool _isWhole;

    public static Projection? Of(IReadOnlyList<string>? pick, IReadOnlyList<string>? omit)
    {
        if (pick is null && omit is null) return null;
        if (pick is not null && omit is not (null or [RawBson.IdName]))
            throw BucketException.Invalid("a query that picks fields can omit only _id");
        var root = new Projection(pick is not null);
        foreach (string path in pick is null ? omit! : omit is null ? pick.Append(RawBson.IdName) : pick)
            FieldPath.Parse(path).Names.Aggregate(root, (node, name) => node.Add(Encoding.UTF8.GetBytes(name)))._isWhole = true;
        return root;
    }

    public byte[] Apply(ReadOnlySpan<byte> document)
    {
        var result = new List<byte>(128);
        Copy(RawValue.Document(document), result);
        return [.. result];
    }

    private Projection Add(byte[] name)
    {
        if (Find(name) is { } known) return known;
        _fields.Add((name, new Projection(picks)));
        return _fields[^1].Below;
    }

    private Projection? Find(ReadOnlySpan<byte> name)
    {
        foreach (var field in _fields)
            if (name.SequenceEqual(field.Name)) return field.Below;
        return null;
    }

    private void Copy(RawValue container, List<byte> result)
    {
        int start = result.Count, count = 0;
        bool isArray = container.Type == BsonType.Array;
        result.AddRange(stackalloc byte[sizeof(int)]);
        foreach (var element in container)
        {
            var below = isArray ? this : Find(element.Name);
            bool descends = below is { _isWhole: false } && element.IsContainer;
            if (!descends && below is { _isWhole: true } != picks) continue;
            result.Add((byte)element.Type);
            result.AddRange(isArray ? Encoding.UTF8.GetBytes(count++.ToString(CultureInfo.InvariantCulture)) : element.Name);
            result.Add(0);
            if (descends) below!.Copy(element, result);
            else result.AddRange(element.Bytes);
        }

        result.Add(0);
        BinaryPrimitives.WriteInt32LittleEndian(CollectionsMarshal.AsSpan(result)[start..], result.Count - start);
    }
}
