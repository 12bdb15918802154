using System.Globalization;
using System.Linq.Expressions;
using MongoDB.Bson;
using static Cluster.Buckets.Typed.ExpressionValues;

namespace Cluster.Buckets.Typed;

/// <summary>The programs for the parts of a dictionary's entry. The function Entries gives each as an array of its key and value.</summary>
internal static class DictionaryEntries
{
    public static BsonArray ValueOf(BsonArray entry) => Part(entry, "1");

    /// <summary>The key as it loads from the name of its field.</summary>
    public static BsonArray KeyOf(BsonArray entry, StoredMember dictionary, Expression source)
    {
        var type = dictionary.Contract.KeyType!;
        var text = Part(entry, "0");
        if (type.IsEnum && Plain(type) != typeof(ulong))
        {
            var names = new BsonDocument();
            foreach (object key in Enum.GetValues(type))
                names[ExactConverters.UnescapeKey(dictionary.Item(key)!.Name)] = Convert.ToInt64(key, CultureInfo.InvariantCulture);
            return ["load", TypedComputation.NameOf(type), new BsonArray { "enum", names, text }];
        }

        bool loadsFromText = type == typeof(string) || type == typeof(Guid) || type == typeof(DateOnly)
            || (!type.IsEnum && Type.GetTypeCode(type) is >= TypeCode.SByte and <= TypeCode.UInt64);
        return loadsFromText
            ? ["load", TypedComputation.NameOf(type), text]
            : throw Refuse(source, "the key must be a string, whole number, enum, Guid or DateOnly");
    }

    private static BsonArray Part(BsonArray entry, string position) => ["get", entry, new BsonArray { position }, false, BsonNull.Value];
}
