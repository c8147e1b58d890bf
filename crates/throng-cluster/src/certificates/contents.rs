//! Reads the fields of a certificate that the TLS library does not expose (RFC 5280, section 4.1).
//!
//! It verifies nothing: the fields serve error messages and the time of expiry.

use std::time::SystemTime;

use yasna::{ASN1Result, BERReader, BERReaderSeq, Tag, tags::TAG_UTCTIME};

use super::CertificateError;

#[derive(Debug)]
pub(super) struct Contents {
    pub(super) expires_at: SystemTime,
}

impl Contents {
    pub(super) fn read(certificate: &[u8]) -> Result<Contents, CertificateError> {
        let contents = yasna::parse_der(certificate, |reader| {
            reader.read_sequence(|fields| {
                let contents = fields.next().read_sequence(signed_fields)?;
                skip_rest(fields).map(|()| contents)
            })
        });
        contents.map_err(|error| CertificateError::Invalid(format!("it is malformed: {error}").into()))
    }
}

fn signed_fields(fields: &mut BERReaderSeq<'_, '_>) -> ASN1Result<Contents> {
    let _version = fields.read_optional(|field| field.read_tagged(Tag::context(0), |it| it.read_u8()))?;
    let _serial_number = fields.next().read_der()?;
    let _algorithm = fields.next().read_der()?;
    let _issuer = fields.next().read_der()?;
    let expires_at = fields.next().read_sequence(|validity| {
        let _not_before = validity.next().read_der()?;
        time(validity.next())
    })?;
    skip_rest(fields)?;
    Ok(Contents { expires_at })
}

/// Years before 2050 are written in one format, and later ones in another.
fn time(field: BERReader<'_, '_>) -> ASN1Result<SystemTime> {
    if field.lookahead_tag()? == TAG_UTCTIME {
        Ok((*field.read_utctime()?.datetime()).into())
    } else {
        Ok((*field.read_generalized_time()?.datetime()).into())
    }
}

fn skip_rest(fields: &mut BERReaderSeq<'_, '_>) -> ASN1Result<()> {
    while fields.read_optional(|field| field.read_der())?.is_some() {}
    Ok(())
}
